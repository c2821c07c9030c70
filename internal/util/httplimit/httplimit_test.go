package httplimit

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOldestUnpinnedConnectionMakesRoom(t *testing.T) {
	for name, start := range map[string]func(*httptest.Server){"http": (*httptest.Server).Start, "h2": (*httptest.Server).StartTLS} {
		t.Run(name, func(t *testing.T) {
			finish := make(chan struct{})
			s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				defer Pin(r.Context())()
				_ = http.NewResponseController(w).Flush()
				select {
				case <-finish:
					_, _ = io.WriteString(w, "complete")
				case <-r.Context().Done():
				}
			}))
			s.EnableHTTP2 = true
			Apply(s.Config, func() int { return 4 })
			start(s)
			t.Cleanup(s.Close)
			stream, err := s.Client().Get(s.URL)
			require.NoError(t, err)
			defer func() { _ = stream.Body.Close() }()

			silent := make([]net.Conn, 8)
			for i := range silent {
				silent[i], err = net.Dial("tcp", s.Listener.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { _ = silent[i].Close() })
			}
			for _, c := range silent[:5] {
				require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Minute)))
				_, err = c.Read(make([]byte, 1))
				require.ErrorIs(t, err, io.EOF)
			}
			close(finish)
			body, err := io.ReadAll(stream.Body)
			require.NoError(t, err)
			require.Equal(t, "complete", string(body))
		})
	}
}
