package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandFromAForeignOriginIsRefused(t *testing.T) {
	f := shop()
	server := listenAndServe(t, newAPI(fakes(f)))
	for _, c := range []struct {
		origin, site string
		want         int
	}{
		{"https://other.example", "", http.StatusForbidden},
		{"null", "", http.StatusForbidden},
		{"http://127.0.0.1:1", "same-site", http.StatusForbidden},
		{"", "", http.StatusOK},
		{server.URL, "", http.StatusOK},
		{"https://reverse-proxy.example", "same-origin", http.StatusOK},
	} {
		req, err := http.NewRequest(http.MethodPost, server.URL+"/v1/clusters/shop/commands", strings.NewReader(`{"action":"pause"}`))
		require.NoError(t, err)
		req.Header = http.Header{"Content-Type": {"application/json"}, "Origin": {c.origin}, "Sec-Fetch-Site": {c.site}}
		resp, err := server.Client().Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, c.want, resp.StatusCode, "%+v", c)
	}
	require.Len(t, f.given(), 3)
}
