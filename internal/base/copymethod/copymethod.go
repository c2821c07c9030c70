// Package copymethod decides how the data of a server is copied, for prepare, server add and rebuild alike.
package copymethod

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// Method is a way to copy. The values are those of operation.Method.
type Method string

// Methods.
const (
	Command Method = "command"
	Clone   Method = "clone"
	Dump    Method = "dump"
)

// Choose prefers the operator's rebuild_command to the built-in method of a flavor.
func Choose(flavor topology.Flavor, command []string) Method {
	switch {
	case len(command) > 0:
		return Command
	case flavor == topology.MySQL:
		return Clone
	}
	return Dump
}

// CanCopy reports whether the method works between two versions. Every method needs the same release
// series. The clone plugin also needs the same patch level, unless both are 8.0.37 or newer.
func (m Method) CanCopy(donor, target topology.Version) bool {
	if donor.Major != target.Major || donor.Minor != target.Minor {
		return false
	}
	return m != Clone || donor.Patch == target.Patch || (donor.AtLeast(8, 0, 37) && target.AtLeast(8, 0, 37))
}

// dumpLimit is the size that docs/operate/rebuild.md gives for a dump.
const dumpLimit = 10e9

// Advice names a better method for this many bytes of data; "" if there is none.
func (m Method) Advice(bytes uint64) string {
	if m != Dump || bytes <= dumpLimit {
		return ""
	}
	return "a dump suits up to about 10 GB, and a physical copy is several times faster: " +
		"set rebuild_command to mariadb-backup.sh (docs/operate/rebuild.md)"
}

// CheckVersions is CanCopy for an empty server, with the remedy.
func (m Method) CheckVersions(donor, target topology.Server) error {
	if m.CanCopy(donor.Version, target.Version) {
		return nil
	}
	return fmt.Errorf("%s has version %s and %s has %s, between which the data cannot be copied; install the version of %[1]s on %[3]s, "+
		"and upgrade the cluster afterwards", donor.Name, donor.Version.Text, target.Name, target.Version.Text)
}

// Tool names the method in a sentence.
func (m Method) Tool() string {
	return map[Method]string{Command: "rebuild_command", Clone: "the clone plugin", Dump: "a dump"}[m]
}

// Replaces warns about the accounts whose passwords the target's host keeps in a file; "" if they survive, as in a dump.
func (m Method) Replaces(target string, hostAccounts []string) string {
	if m == Dump || len(hostAccounts) == 0 {
		return ""
	}
	return fmt.Sprintf("%s gets the donor's accounts with a clone or physical copy, so its host can no longer log in as %s; "+
		"restore that login there with sql_log_bin=0 (docs/operate/rebuild.md#the-hosts-own-accounts)",
		target, human.List(hostAccounts, "or"))
}
