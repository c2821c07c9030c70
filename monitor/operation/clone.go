package operation

import "github.com/lockstep-ha/lockstep/topology"

// canCopy reports whether a method can copy data between two versions. Every method needs the same release
// series. The clone plugin also needs the same patch level, unless both are 8.0.37 or newer.
func canCopy(m Method, donor, target topology.Version) bool {
	if donor.Major != target.Major || donor.Minor != target.Minor {
		return false
	}
	return m != ByClone || donor.Patch == target.Patch || (donor.AtLeast(8, 0, 37) && target.AtLeast(8, 0, 37))
}

// hasClonePlugin reports whether the clone plugin exists for a version of MySQL.
func hasClonePlugin(v topology.Version) bool { return v.AtLeast(8, 0, 17) }
