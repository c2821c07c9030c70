package prepare

import (
	"path"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// binlogName is for servers without a binary log. Later runs recognise it, and keep the line in the drop-in.
const binlogName = "lockstep-bin"

// DropIn is an option file for one server. It is valid in either role.
type DropIn struct {
	Server string `json:"server"`
	Text   string `json:"text"`
	// Loaded is true if the server is known to have started with these settings.
	Loaded bool `json:"loaded"`
}

// Restart is a server with settings that take effect only at startup.
type Restart struct {
	Server   string   `json:"server"`
	Settings []string `json:"settings"`
}

func (p *planner) dropIns() {
	for _, s := range p.members {
		p.DropIns = append(p.DropIns, DropIn{Server: s.Name, Text: p.dropInText(s), Loaded: p.loaded(s)})
		p.restart(s)
	}
	p.explainRetention()
	if !p.cfg.Operations.EnforceWritable && p.StandbyOf == "" {
		p.note(`The drop-in starts every server read-only. Set enforce_writable = "after_restart" so that lockstepd makes ` +
			"a restarted primary writable.")
	}
}

func (p *planner) dropInText(s *Facts) string {
	var text strings.Builder
	text.WriteString("[mysqld]\n")
	for _, library := range p.plugins(s) {
		text.WriteString("plugin_load_add = " + library + "\n")
	}
	for _, v := range slices.Concat(p.rivalPlugins(s), p.dropIn(s), p.commitProgress(s), afterUpgrade(s), p.digest(s)) {
		text.WriteString(optionName(s, v.name) + " = " + v.value + "\n")
	}
	return text.String()
}

func (p *planner) dropIn(s *Facts) []setting {
	if s.Witness {
		return witnessSettings(s)
	}
	return slices.Concat(p.atStartup(s), p.recovery(s), p.dynamic(s))
}

// commitProgress lets the write probe tell a large commit from hung storage. It is MySQL's default, and not worth a restart of its own.
func (p *planner) commitProgress(s *Facts) []setting {
	if s.mySQL() || s.Witness || p.cfg.Operations.WriteProbe == "" {
		return nil
	}
	return []setting{{"performance_schema", "ON"}}
}

// plugins are loaded by the drop-in too, because a new or restored data directory has none installed.
func (p *planner) plugins(s *Facts) (libraries []string) {
	if s.mySQL() && len(p.acknowledgers) > 0 {
		libraries = []string{s.semiSyncLibrary("master"), s.semiSyncLibrary("slave")}
	}
	if clones(p.cfg.Operations, s) {
		libraries = append(libraries, cloneLibrary)
	}
	return libraries
}

// optionName lets MySQL start without the plugins, as it does with --initialize, and MariaDB in any version.
func optionName(s *Facts, name string) string {
	if s.mySQL() && strings.HasPrefix(name, "rpl_semi_sync_") || name == inspect.ReplicasForPurge {
		return "loose_" + name
	}
	return name
}

func (p *planner) atStartup(s *Facts) []setting {
	if s.Witness {
		return witnessSettings(s)
	}
	list := append(s.assignedID(), setting{"read_only", "ON"}, setting{s.term("log_slave_updates"), "ON"})
	if s.LogBin != topology.Yes || path.Base(s.Variables["log_bin_basename"]) == binlogName {
		list = append(list, setting{"log_bin", binlogName})
	}
	if s.mySQL() {
		list = append(append(list, setting{"super_read_only", "ON"}), gtidSettings...)
	}
	if clones(p.cfg.Operations, s) {
		list = append(list, setting{"performance_schema", "ON"})
	}
	if len(p.acknowledgers) == 0 {
		return list
	}
	if p.cfg.Operations.CrossSiteSemiSync { // a neighbor of the primary must not acknowledge before a monitor has seen it
		list = append(list, setting{s.semiSync("slave_enabled"), "OFF"})
	}
	// With the primary side on, a replica would wait for acknowledgements itself. The monitor turns it on.
	return append(list, setting{s.semiSync("master_enabled"), "OFF"},
		setting{s.semiSync("master_wait_point"), "AFTER_SYNC"}, setting{s.semiSync("master_timeout"), neverMS})
}

func (p *planner) restart(s *Facts) {
	r := Restart{Server: s.Name}
	if !s.mySQL() && slices.ContainsFunc(s.assignedID(), s.lacks) {
		r.Settings = append(r.Settings, "server_id")
	}
	if s.LogBin != topology.Yes {
		r.Settings = append(r.Settings, "log_bin")
	}
	if s.LogReplicaWrites != topology.Yes {
		r.Settings = append(r.Settings, s.term("log_slave_updates"))
	}
	if clones(p.cfg.Operations, s) && s.Variables["performance_schema"] != "ON" {
		r.Settings = append(r.Settings, "performance_schema")
	}
	if len(r.Settings) == 0 {
		return
	}
	p.Restarts = append(p.Restarts, r)
	switch {
	case s == p.partner && len(p.acknowledgers) > 0 && p.cfg.Operations.NoAcknowledger != operation.NoAcknowledgerWait:
		p.note("Commits wait while %s restarts, unless lockstepctl rolling restarts it or it is in maintenance.", s.Name)
	case s != p.primary && p.indispensable(s) && !p.endsSemiSync:
		p.note("Commits wait while %s restarts, because no other replica acknowledges them.", s.Name)
	}
}
