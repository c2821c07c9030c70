package prepare

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// MySQL 8 has each semi-sync plugin under an old and a new name, and loads neither if it is told to load both.
// That happens when my.cnf has one name, and a copy of the data brings the other in mysql.plugin.

const semiSyncPrefix = "rpl_semi_sync_"

var pluginSides = []string{"master", "slave"}

// semiSync names a variable or a plugin of semi-sync.
func (f *Facts) semiSync(old string) string { return semiSyncPrefix + f.pluginTerm(old) }

func (f *Facts) semiSyncLibrary(side string) string { return "semisync_" + f.pluginTerm(side) + ".so" }

func (f *Facts) hasBothNames() bool {
	return f.mySQL() && f.Version.AtLeast(8, 0, 26) && !f.Version.AtLeast(9, 0, 0)
}

func (f *Facts) runsPlugin(side string) bool {
	return f.Variables[semiSyncPrefix+side+"_enabled"] != ""
}

func (f *Facts) runsOldPlugin() bool { return slices.ContainsFunc(pluginSides, f.runsPlugin) }

// pluginTerm follows the running plugins, or else the server's my.cnf, or else the cluster. If mysql.plugin has a
// plugin that does not run, my.cnf has the other name.
func (f *Facts) pluginTerm(old string) string {
	registered := func(side string) bool { return slices.Contains(f.Registered, semiSyncPrefix+side) }
	switch {
	case f.runsOldPlugin():
		return old
	case !f.hasBothNames(), f.runsPlugin("source"), f.runsPlugin("replica"), slices.ContainsFunc(pluginSides, registered):
	case len(f.Registered) > 0, f.amongOldNames:
		return old
	}
	return f.term(old)
}

// rivalPlugins are those that the drop-in disables, so that it works with the data of any donor.
func (p *planner) rivalPlugins(s *Facts) []setting {
	if !s.hasBothNames() || len(p.acknowledgers) == 0 {
		return nil
	}
	if s.pluginTerm("master") == "master" {
		return []setting{{semiSyncPrefix + "source", "OFF"}, {semiSyncPrefix + "replica", "OFF"}}
	}
	return []setting{{semiSyncPrefix + "master", "OFF"}, {semiSyncPrefix + "slave", "OFF"}}
}

// unloadedSemiSync lists the libraries of semi-sync that a server is not known to have. MariaDB needs none.
func (f *Facts) unloadedSemiSync() (libraries []string) {
	for _, side := range pluginSides {
		if f.mySQL() && !f.runsPlugin(f.pluginTerm(side)) {
			libraries = append(libraries, f.semiSyncLibrary(side))
		}
	}
	return libraries
}

func (p *planner) installPlugins() {
	for _, s := range p.members {
		var forget, install []Action
		for _, side := range pluginSides {
			if !s.runsPlugin(s.pluginTerm(side)) {
				install = append(install, installPlugin(s, side))
				p.installed = append(p.installed, installation{s.Name, s.semiSync(side)})
			}
		}
		for _, name := range s.Registered { // UNINSTALL PLUGIN refuses one that is not loaded
			if len(install) > 0 && !s.runsPlugin(strings.TrimPrefix(name, semiSyncPrefix)) {
				forget = append(forget, unregister(name))
			}
		}
		p.localStep(s, "install the semi-sync plugins", append(forget, install...))
	}
}

// installPlugin reads a variable too, because INSTALL PLUGIN only warns if my.cnf disables the plugin.
func installPlugin(f *Facts, side string) Action {
	name := f.semiSync(side)
	install := statement(fmt.Sprintf("INSTALL PLUGIN %s SONAME '%s'", name, f.semiSyncLibrary(side)))
	return Action{install.text, func(ctx context.Context, s *session) error {
		err := install.run(ctx, s)
		if err == nil {
			err = statement("DO @@global."+name+"_enabled").run(ctx, s)
		}
		if err != nil {
			return fmt.Errorf("%w; if my.cnf selects other plugins, install the new drop-in (--drop-ins DIR) and restart the server", err)
		}
		return nil
	}}
}
