package api

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestAdmit(t *testing.T) {
	root, daemon := account{0, "root", []string{"0"}}, account{990, "lockstep", []string{"990"}}
	member, other := account{1000, "anna", []string{"100", "990"}}, account{1001, "bert", []string{"100", "0"}}
	own := user.Group{Gid: "990", Name: "lockstep"}
	for _, client := range []account{root, {uid: 0}, daemon, member} {
		require.NoError(t, admit(client, daemon, own))
	}
	require.NoError(t, admit(account{uid: 1234}, account{uid: 1234}, user.Group{Gid: "0"}), "a container without /etc/passwd")

	const token = ", or set http.token_file in the configuration of lockstepd and send a token"
	require.EqualError(t, admit(other, daemon, own), "the user bert may not send commands, because without tokens only root or the user "+
		"lockstep or a member of the group lockstep may: run lockstepctl with sudo, "+
		"or join the group (sudo usermod -aG lockstep bert)"+token)
	require.EqualError(t, admit(other, daemon, user.Group{Gid: "100", Name: "users"}),
		"the user bert may not send commands, because without tokens only root or the user lockstep may: run lockstepctl with sudo"+token)
	require.EqualError(t, admit(other, root, user.Group{Gid: "0", Name: "root"}),
		"the user bert may not send commands, because without tokens only root may: run lockstepctl with sudo"+token)
	require.Error(t, admit(other, daemon, user.Group{Gid: "100"}), "a group without a name may be a shared one")
	require.ErrorContains(t, admit(account{uid: 70000}, daemon, own), "no groups for an ID that is not in /etc/passwd")
}

func TestSenderCannotBeTold(t *testing.T) {
	needLittleEndian(t)
	proc := fstest.MapFS{
		"net/tcp": {Data: []byte(socketRow(clientText, serverText, "01", overflowUID, 9))},
		"uid_map": {Data: []byte("         0          0 4294967295\n")},
	}
	uid, err := sender(proc, clientEnd.String(), serverEnd)
	require.NoError(t, err, "without a user namespace, this is the user nobody")
	require.Equal(t, uint32(overflowUID), uid)

	proc["uid_map"].Data = []byte("0 0 1\n65534 65534 1\n")
	_, err = sender(proc, clientEnd.String(), serverEnd)
	require.ErrorContains(t, err, "PrivateUsers=no")
	_, err = sender(proc, "192.0.2.1", serverEnd)
	require.ErrorContains(t, err, "RemoteAddr")
	_, err = sender(fstest.MapFS{}, clientEnd.String(), serverEnd)
	require.ErrorContains(t, err, "ProcSubset=all")
}

func TestUnknownLocalClientOnlyReads(t *testing.T) {
	suite.Linux(t, "/proc/self/net/tcp")
	f := shop()
	h := newRouter(newAPI(fakes(f)))
	ask := func(method, path string) *httptest.ResponseRecorder {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(serverEnd))
		r := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(`{"action":"pause"}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+operateToken) // which this daemon does not know
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		return w
	}
	require.Equal(t, http.StatusOK, ask(http.MethodGet, "/v1/clusters").Code)
	refusal := ask(http.MethodPost, "/v1/clusters/shop/commands")
	require.Equal(t, http.StatusForbidden, refusal.Code)
	require.Contains(t, refusal.Body.String(), "connect directly")
	require.Empty(t, f.given())
}

func TestCommandOverAUnixSocket(t *testing.T) {
	f, path := shop(), filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	require.NoError(t, err)
	server := &httptest.Server{Listener: l, Config: NewServer(newRouter(newAPI(fakes(f))))}
	server.Start()
	defer server.Close()
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", path) }
	client := http.Client{Transport: &http.Transport{DialContext: dial}}
	resp, err := client.Post("http://localhost/v1/clusters/shop/commands", "application/json", strings.NewReader(`{"action":"pause"}`))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Len(t, f.given(), 1)
}
