package api

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/user"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/human"
)

// overflowUID is the ID that a user namespace shows for every user whom it does not map.
const overflowUID = 65534

// sharedGroups are groups to which systems add unrelated accounts, so that a membership says nothing about Lockstep.
var sharedGroups = []string{"root", "users", "staff", "nogroup", "nobody", "domain users"}

const tokenRemedy = "set http.token_file in the configuration of lockstepd and send a token" //nolint:gosec // no credential

// checkLocalUser returns why a client on this host may not send a command without credentials, or nil if it may.
// Only Linux tells who owns a TCP connection. The permissions of a Unix socket are the embedding program's choice.
func checkLocalUser(r *http.Request) error {
	server, overTCP := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !overTCP || runtime.GOOS != "linux" {
		return nil
	}
	uid, err := sender(os.DirFS("/proc/self"), r.RemoteAddr, server.AddrPort())
	if err != nil {
		return fmt.Errorf("without tokens, the daemon must know which user sent a command, but %w; or %s", err, tokenRemedy)
	}
	return admit(lookupAccount(uid), lookupAccount(uint32(os.Geteuid())), ownGroup()) //nolint:gosec // a user ID has 32 bits
}

// sender returns the user ID of a client. proc is this process's directory in /proc. An error ends with a remedy.
func sender(proc fs.FS, remote string, server netip.AddrPort) (uint32, error) {
	client, err := netip.ParseAddrPort(remote)
	if err != nil {
		return 0, fmt.Errorf("%q is not the address of a connection: leave the request's RemoteAddr unchanged", remote)
	}
	uid, err := socketOwner(proc, client, server)
	switch {
	case errors.Is(err, errClosed):
		return 0, fmt.Errorf("%w: keep the connection open until the answer has arrived", err)
	case errors.Is(err, errNoSocket):
		return 0, fmt.Errorf("%w: connect directly, from the daemon's own host or container", err)
	case err != nil:
		return 0, fmt.Errorf("it cannot read /proc/self: %w: run the daemon with /proc mounted, and with ProcSubset=all", err)
	case uid == overflowUID && hidesUsers(proc):
		return 0, errors.New("its user namespace hides this user: send the command as root, or run the daemon with PrivateUsers=no")
	}
	return uid, nil
}

// hidesUsers reports whether the process has a user namespace that does not map every ID.
func hidesUsers(proc fs.FS) bool {
	text, err := fs.ReadFile(proc, "uid_map")
	if errors.Is(err, fs.ErrNotExist) { // a kernel without user namespaces
		return false
	}
	return !slices.Equal(strings.Fields(string(text)), []string{"0", "0", "4294967295"})
}

// account is a user of this host.
type account struct {
	uid uint32
	// name is empty if the user database lacks the ID. Without cgo, that database is only /etc/passwd and /etc/group.
	name string
	// groups are the IDs of the primary and the supplementary groups.
	groups []string
}

func lookupAccount(uid uint32) account {
	a := account{uid: uid}
	if u, err := user.LookupId(strconv.FormatUint(uint64(uid), 10)); err == nil {
		a.name = u.Username
		a.groups, _ = u.GroupIds() // a membership that cannot be read does not count
	}
	return a
}

func (a account) String() string {
	if a.name == "" {
		return fmt.Sprintf("the user ID %d", a.uid)
	}
	return "the user " + a.name
}

// ownGroup returns the group of this process. Its name is empty if the user database lacks the ID.
func ownGroup() user.Group {
	gid := strconv.Itoa(os.Getegid())
	if g, err := user.LookupGroupId(gid); err == nil {
		return *g
	}
	return user.Group{Gid: gid}
}

// admit decides whether a client may send commands to a daemon that runs as an account and a group.
func admit(client, daemon account, group user.Group) error {
	groupCounts := group.Name != "" && !slices.Contains(sharedGroups, group.Name)
	if client.uid == 0 || client.uid == daemon.uid || groupCounts && slices.Contains(client.groups, group.Gid) {
		return nil
	}
	allowed, remedy := "root", "run lockstepctl with sudo"
	if daemon.uid != 0 {
		allowed += " or " + daemon.String()
	}
	if groupCounts {
		allowed += " or a member of the group " + group.Name
		if client.name == "" {
			remedy = "the daemon finds no groups for an ID that is not in /etc/passwd, so " + remedy
		} else {
			remedy += fmt.Sprintf(", or join the group (sudo usermod -aG %s %s)", human.ShellWord(group.Name), human.ShellWord(client.name))
		}
	}
	return fmt.Errorf("%s may not send commands, because without tokens only %s may: %s, or %s", client, allowed, remedy, tokenRemedy)
}
