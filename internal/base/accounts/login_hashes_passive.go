//go:build lockstep_passive

package accounts

import "github.com/lockstep-ha/lockstep/topology"

// hasPassword leaves the hashing libraries out of a program that can only watch.
func hasPassword(_, _, _ string) topology.Tri { return topology.Unknown }
