// Package copymethod decides how the data of a server is copied, for prepare, server add and rebuild alike.
package copymethod

import (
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
