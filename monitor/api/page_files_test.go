package api

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPageIsStrict(t *testing.T) {
	h := newRouter(newAPI(fakes(shop()), WithAuth(testAuth())))
	kinds := map[string]string{".": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}
	files, err := fs.Glob(pageFiles, "page/assets/*")
	require.NoError(t, err)
	for _, name := range append(files, ".", "page/app.js", "page/style.css") {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path.Join("/", name), nil))
		require.Equal(t, http.StatusOK, w.Code, name)
		kind, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
		require.Equal(t, kinds[path.Ext(name)], kind, name)
		csp := w.Header().Get("Content-Security-Policy")
		require.Contains(t, csp, "default-src 'none'")
		require.NotContains(t, csp, "unsafe")
		require.Equal(t, "nosniff", w.Header().Get("X-Content-Type-Options"))
		text := w.Body.String()
		for _, bad := range []string{"innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "http://", "https://", "style="} {
			require.NotContains(t, strings.ReplaceAll(text, "http://www.w3.org/2000/svg", ""), bad, name)
		}
		require.NotRegexp(t, `<script>|\son[a-z]+=`, text)
	}
	for _, target := range []string{"/page/assets/missing.js", "/page/assets/..%2Findex.html"} {
		require.HTTPStatusCode(t, h.ServeHTTP, http.MethodGet, target, nil, http.StatusNotFound)
	}
}
