package validate

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/topology"
)

const setAccount = "set replication_user and its password"

// flag is a key that is on or off.
type flag struct {
	key string
	on  bool
}

func (k *checker) hasState() bool { return k.Policy.StateSchema != "-" }

// policy finds settings that are of no use, or unsafe, with others.
func (k *checker) policy() {
	p := &k.Policy
	lowDisk := flag{"switchover_on_low_disk", p.SwitchoverOnLowDisk}
	for _, f := range []flag{{"drain_on_low_disk", p.DrainOnLowDisk}, lowDisk} {
		if f.on && p.MinFreeDisk == 0 {
			k.add(Doubtful, f.key, "disk monitoring is off", "set min_free_disk, or remove this key", "min_free_disk")
		}
	}
	for _, f := range []flag{{"auto_failover", p.AutoFailover}, {"auto_rejoin", p.AutoRejoin}, lowDisk} {
		if f.on && p.ReplicationUser == "" {
			k.add(Unusable, f.key, "this requires a replication account", setAccount, "replication_user")
		}
	}
	k.rebuild()
	k.healing()
	k.crossSite()
	if p.AutoFailover && k.Passive {
		k.add(Advice, "auto_failover", "this has no effect", "a passive monitor changes nothing")
	}
	if k.Quorum == election.MajorityOfAll {
		return
	}
	if p.FenceOnLostMajority {
		k.add(Unusable, "fence_on_lost_majority",
			fmt.Sprintf("with quorum = %q a lost majority does not mean that another monitor may act", k.Quorum),
			`set quorum = "majority_of_all", or remove this key`, "quorum")
	}
	if p.TrustEvidence {
		k.add(Advice, "trust_evidence", "this has no effect", `it applies only with quorum = "majority_of_all"`, "quorum")
	}
}

func (k *checker) rebuild() {
	p, key := &k.Policy, "rebuild_command"
	if len(p.RebuildCommand) == 0 {
		key = "rebuild_user"
	}
	switch {
	case len(p.RebuildCommand) == 0 && p.RebuildUser == "":
	case p.ReplicationUser == "":
		k.add(Doubtful, key, "a rebuild requires a replication account", setAccount, "replication_user", "rebuild_user")
	case !k.hasState():
		k.add(Doubtful, key, "without the state table, other monitors cannot tell that a server is being rebuilt",
			"set state_schema, or remove this key", "state_schema", "rebuild_user")
	}
}

// healing checks that auto_flashback, restart_command and auto_rebuild have what they need.
func (k *checker) healing() {
	p := &k.Policy
	ways := []flag{{"auto_rebuild", p.AutoRebuild}, {"restart_command", len(p.RestartCommand) > 0}, {"auto_flashback", p.AutoFlashback}}
	first := slices.IndexFunc(ways, func(f flag) bool { return f.on })
	need := func(severity Severity, other string, have bool, text, remedy string) {
		if first >= 0 && !have {
			k.add(severity, ways[first].key, text, remedy, other)
		}
	}
	need(Unusable, "auto_rejoin", p.AutoRejoin, "healing is part of the automatic rejoin, which is off", "set auto_rejoin = true")
	need(Unusable, "salvage_dir", p.SalvageDir != "", "the transactions that this discards must be saved first",
		`set salvage_dir, for example to "/var/lib/lockstep/salvage"`)
	need(Unusable, "state_schema", k.hasState(), "without the state table, monitors cannot share the progress of healing",
		"set state_schema")
	need(Doubtful, "rebuild_command", !p.AutoRebuild || len(p.RebuildCommand) > 0 || p.RebuildUser != "" || k.OwnRebuilder,
		"no way to copy the data is configured", "set rebuild_user or rebuild_command")
}

// crossSite checks that cross_site_semi_sync has what it needs.
func (k *checker) crossSite() {
	const key = "cross_site_semi_sync"
	unplaced := slices.IndexFunc(k.Servers, func(s topology.Settings) bool { return s.Site == "" })
	oneSite := !slices.ContainsFunc(k.Servers, func(s topology.Settings) bool { return s.Site != k.Servers[0].Site })
	switch {
	case !k.Policy.CrossSiteSemiSync || len(k.Servers) == 0:
	case unplaced >= 0:
		k.add(Doubtful, key, "the server "+k.called(unplaced)+" has no site", "set site on every server")
	case oneSite:
		k.add(Doubtful, key, "all servers are in one site, so no replica could acknowledge",
			"remove this key, or add a server in another site")
	case k.Policy.LeaveSemiSync:
		k.add(Doubtful, key, "the monitor may not change semi-sync", "set move_semi_sync = true")
	case !k.hasState():
		k.add(Doubtful, key, "without the state table, monitors cannot share which replicas acknowledge", "set state_schema")
	}
}
