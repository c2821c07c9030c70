package web

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestPageNamesTheRemedyForARefusedUser(t *testing.T) {
	suite.Linux(t, "/proc/self/net/tcp")
	f := readyCluster("shop", 3)
	h := serve([]*fake{f})
	w := visit(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "192.0.2.1:1234" // no user of this host owns such a socket
		h.ServeHTTP(w, r)
	}))
	w.Press("#toolbar [data-action=switchover]")
	w.Says("result", "set http.token_file")
	w.Hidden("confirm", true)
	w.Click("cancel")

	w.Press("#toolbar [data-action=pause]")
	w.Press("#confirm")
	w.Says("result", "set http.token_file")
	w.Is("!document.getElementById('result').textContent.includes('may have run')")
	require.Empty(t, f.given())
}
