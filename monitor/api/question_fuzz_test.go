package api

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

// FuzzQuestion covers what load balancers send: an agent check's line and a health check's query.
func FuzzQuestion(f *testing.F) {
	for _, text := range []string{"shop/s1/primary", "/s4", "a\n/b", "cluster=shop&server=s2&lag=5s"} {
		f.Add(text)
	}
	a := newAPI(fakes(shop()))
	f.Fuzz(func(t *testing.T, text string) {
		require.Regexp(t, `^(up|down|maint) [^\r\n]+$`, a.agentAnswer(text))
		if q, _, err := readQuestion(&http.Request{URL: &url.URL{RawQuery: text}}, checkReplica); err == nil {
			require.GreaterOrEqual(t, int64(q.lag), int64(-1))
		}
	})
}
