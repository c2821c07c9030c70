// Package buildinfo finds the version of the running program.
package buildinfo

import "runtime/debug"

// Unknown is the version of a build that has none.
const Unknown = "dev"

// Version returns the version set by the linker or, failing that, the module version that
// go install records.
func Version(linked string) string {
	info, _ := debug.ReadBuildInfo()
	return choose(linked, info)
}

func choose(linked string, info *debug.BuildInfo) string {
	if linked != Unknown || info == nil || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return linked
	}
	return info.Main.Version
}
