package leader

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// Unnamed is the [Status.Leader] while the majority is held by a candidate that gives no signals, because its connections
// are too slow. Such a candidate does not show whether it leads yet, or is still waiting to.
const Unnamed = "(unnamed)"

// maxIdentity is in bytes. It has room for a host name of 63 characters and a process ID.
const maxIdentity = 80

func (c Config) identity() (string, error) {
	switch {
	case c.Identity == "":
		host, _ := os.Hostname() // the process ID is better than nothing
		return defaultIdentity(host, os.Getpid()), nil
	case len(c.Identity) > maxIdentity || printable(c.Identity) != c.Identity || c.Identity == Unnamed:
		return "", fmt.Errorf("invalid Identity: use at most %d bytes of UTF-8 without control characters, and not %q",
			maxIdentity, Unnamed)
	}
	return c.Identity, nil
}

func defaultIdentity(host string, pid int) string {
	suffix := ":" + strconv.Itoa(pid)
	return printable(host[:min(len(host), maxIdentity-len(suffix))]) + suffix
}

// printable makes an identity from another process safe to print. It is neither empty nor longer than before.
func printable(identity string) string {
	return cmp.Or(redact.Controls(strings.ToValidUTF8(strings.TrimRight(identity, "\x00"), "?")), "?")
}

// otherLeader returns the identity of another candidate that leads with the needed votes, Unnamed, or "".
func otherLeader(boards []board, needed int) string {
	votes := map[string]int{}
	for _, b := range boards {
		identity := b.identity
		switch {
		case b.holder == 0 || b.holder == b.session:
			continue
		case !b.holderSignals:
			identity = Unnamed
		case !b.holderLeads || identity == "":
			continue
		}
		if votes[identity]++; votes[identity] >= needed {
			return identity
		}
	}
	return ""
}
