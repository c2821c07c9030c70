package rowparse

import "github.com/lockstep-ha/lockstep/topology"

// Rescue reads the columns force_recovery and innodb_read_only. refusesFrom is the lowest level at which the server refuses writes.
func (p *Parser) Rescue(refusesFrom uint8) topology.Rescue {
	r := topology.Rescue{Level: uint8(min(p.Number("force_recovery"), 255)), ReadOnly: p.Flag("innodb_read_only") == topology.Yes}
	r.RefusesWrites = r.ReadOnly || r.Level >= refusesFrom
	return r
}
