// Package maxscale converts a maxscale.cnf into a Lockstep configuration. It connects to
// nothing, and neither its output nor its errors contain a password.
package maxscale

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
)

// Options are the choices of a conversion.
type Options struct {
	// Cluster replaces the name of the file's only monitor.
	Cluster string
	// PasswordFile is an existing file with the monitor's password.
	PasswordFile string
	// Secrets is the directory to which passwords are copied. Without it the configuration
	// refers to environment variables.
	Secrets string
	// Env looks up an environment variable, as os.LookupEnv does.
	Env func(string) (string, bool)
}

// Convert makes a cluster of each MariaDB Monitor. The notes of the result name every setting
// of these monitors and their servers that was not carried over.
func Convert(file string, o Options) (draft.File, error) {
	sections, err := readAll(file)
	if err != nil {
		return draft.File{}, err
	}
	c, err := convert(sections, o)
	if err != nil {
		return draft.File{}, fmt.Errorf("%s: %w", file, err)
	}
	return c.file, writeSecrets(c.secrets)
}

type converter struct {
	Options
	byName  map[string]*section
	passive bool
	// secureTransport is require_secure_transport.
	secureTransport bool
	// moduleDir is where MaxScale looks for a relative path.
	moduleDir string
	// monitored has the monitor of each server.
	monitored map[*section]*section
	file      draft.File
	// secrets are the password files to write, by path.
	secrets map[string]string
}

func convert(sections []*section, o Options) (*converter, error) {
	c := &converter{Options: o, byName: map[string]*section{}, monitored: map[*section]*section{}, secrets: map[string]string{}}
	c.file.Comment = "Converted from MaxScale. Read the notes at the end and docs/setup/migrating.md before starting lockstepd."
	if err := c.index(sections); err != nil {
		return nil, err
	}
	monitors, err := c.monitors(sections)
	for _, m := range monitors {
		c.cluster(m)
	}
	var problems []error
	for _, s := range sections {
		problems = append(problems, s.err)
	}
	c.note("Changes made with maxctrl are stored in /var/lib/maxscale/maxscale.cnf.d and were not read: compare with maxctrl show monitors.")
	return c, cmp.Or(errors.Join(problems...), err)
}

// index applies the global settings and the includes.
func (c *converter) index(sections []*section) error {
	global := newSection("maxscale")
	for _, s := range sections {
		if c.byName[objectName(s.name)] != nil {
			return fmt.Errorf("two sections are named [%s]: remove or rename one", objectName(s.name))
		}
		c.byName[objectName(s.name)] = s
		if strings.EqualFold(s.name, "maxscale") {
			global = s
		}
	}
	substitute := global.flag("substitute_variables")
	for _, s := range sections {
		if substitute {
			s.env = c.Env
		}
		s.kind = s.word("type")
	}
	budget := maxIncluded
	for _, s := range sections {
		if s.include(c.byName, &budget); budget < 0 {
			return fmt.Errorf("@include copies more than %d bytes: convert the monitors in separate files", maxIncluded)
		}
	}
	c.moduleDir = cmp.Or(global.template("module_configdir"), "/etc/maxscale.modules.d")
	c.passive, c.secureTransport = global.flag("passive"), global.flag("require_secure_transport")
	return nil
}

// monitors returns the sections to convert, and notes the others.
func (c *converter) monitors(sections []*section) ([]*section, error) {
	var monitors []*section
	var refused, routing []string
	for _, s := range sections {
		switch s.kind {
		case "service", "listener", "filter":
			routing = append(routing, "["+s.name+"]")
		case "monitor":
			if why := unsupported(s.word("module")); why != "" {
				refused = append(refused, fmt.Sprintf("[%s] cannot be converted: %s", s.name, why))
			} else {
				monitors = append(monitors, s)
			}
		}
	}
	switch {
	case len(monitors) == 0 && len(refused) > 0:
		return nil, errors.New(strings.Join(refused, "; "))
	case len(monitors) == 0:
		return nil, errors.New("no section has type=monitor: give the maxscale.cnf that defines the monitor, or use lockstepctl init --from")
	case len(monitors) > 1 && cmp.Or(c.Cluster, c.PasswordFile) != "":
		return nil, fmt.Errorf("there are %d monitors: leave out --cluster and --password-file, which apply to one", len(monitors))
	}
	c.file.Notes = append(c.file.Notes, refused...)
	if len(routing) > 0 {
		c.note("Services, listeners and filters were not carried over: %s. Use write_listen and read_listen, which do not parse SQL.",
			strings.Join(routing, ", "))
	}
	return monitors, nil
}

// unsupported says why a monitor module cannot be converted, or returns "".
func unsupported(module string) string {
	switch module {
	case "mariadbmon", "mysqlmon":
		return ""
	case "galeramon":
		return "it monitors a Galera cluster (galeramon), and Lockstep manages primary-replica replication only; keep MaxScale for it"
	}
	return fmt.Sprintf("its module is %q, not mariadbmon; if the servers use ordinary replication, run lockstepctl init --from", module)
}

// path returns a file name in Lockstep's syntax. A relative one would count from Lockstep's configuration.
func (c *converter) path(s *section, key string) string {
	name := s.template(key)
	if name == "" || path.IsAbs(name) || s.variable(key) != "" {
		return name
	}
	return path.Join(c.moduleDir, name)
}

func (c *converter) note(format string, args ...any) {
	c.file.Notes = append(c.file.Notes, fmt.Sprintf(format, args...))
}

func (c *converter) dropped(s *section, key, why string) {
	c.note("[%s] %s was not carried over: %s.", s.name, key, why)
}

// listUnused prints no values: an unknown setting may hold a secret.
func (c *converter) listUnused(s *section) {
	for _, key := range s.unused() {
		why := "Lockstep has no such setting"
		if _, counterpart := config.Counterpart(key); counterpart != "" {
			why = "use " + counterpart
		}
		c.dropped(s, key, why)
	}
}
