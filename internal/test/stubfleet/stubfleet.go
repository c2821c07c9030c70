// Package stubfleet is the base of a test's own fleet.
package stubfleet

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/seam"
)

// Fleet lacks every ability and ignores every setting. A test embeds it, and adds the methods that it expects to be
// called; the others panic. With a method that provides an ability, the test also overrides Lacks.
type Fleet struct{ seam.Fleet }

// Lacks names all abilities.
func (Fleet) Lacks() ability.Set { return ^ability.Set(0) }

// Announce does nothing.
func (Fleet) Announce(presence.Announcement) {}

// Rosters does nothing.
func (Fleet) Rosters() []presence.Roster { return nil }

// SetAllClear does nothing.
func (Fleet) SetAllClear([]string) {}

// Pledge does nothing.
func (Fleet) Pledge(time.Duration) {}

// Pulse does nothing.
func (Fleet) Pulse(string, time.Duration) {}

// Fence does nothing.
func (Fleet) Fence([]string, time.Duration) {}

// Trust does nothing.
func (Fleet) Trust([]string) {}

// SetPassword does nothing.
func (Fleet) SetPassword(string, string) {}
