package planning

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// assumedRate is the copy speed, in bytes a second, on which estimates are based.
const assumedRate = 100 << 20

// ChooseDonor returns the donor that a rebuild would choose for a server that is no member yet. It is for the monitor's
// own packages.
func ChooseDonor(c Cluster, site string, f RebuildFacts) (string, error) {
	if !c.hasWritablePrimary() {
		return "", errors.New("there is no primary")
	}
	x := rebuildPlanner{c: c, k: &checks{kind: operation.Rebuild}, f: f, i: -1, t: topology.Server{Settings: topology.Settings{Site: site}}}
	donor, _ := x.chooseDonor("")
	if donor >= 0 {
		x.checkAcknowledged(donor)
	}
	if refused, ok := errors.AsType[*operation.RefusedError](x.k.err()); ok {
		return "", noDonorError{refused}
	}
	return c.Servers[donor].Name, nil
}

// noDonorError leaves out the remedies, which name the flags of a rebuild.
type noDonorError struct{ refused *operation.RefusedError }

func (e noDonorError) Error() string { return e.refused.Refusals[0].Text }
func (e noDonorError) Unwrap() error { return e.refused }

// chooseSource chooses the donor, and checks that it can be copied. It returns its name and the plan's reason.
func (x *rebuildPlanner) chooseSource(named string) (name, reason string) {
	donor, why := x.chooseDonor(named)
	x.checkMethod(donor)
	if donor < 0 {
		return "", ""
	}
	d := x.c.Servers[donor]
	x.checkAcknowledged(donor)
	reason = why + donorLoad(d, x.f) + "; " + deleted(x.t, x.method)
	if rules := x.c.Facts().Withholding(x.i); rules != "" { // after a reset of the GTIDs, nothing shows a former primary
		reason += ", including any rows that filters have kept from the other servers (" + rules + ")"
	}
	if x.method == operation.ByClone || x.method == operation.ByCommand {
		reason += "; a physical copy also replaces the host's own accounts, such as debian-sys-maint and healthcheck"
	}
	if advice := copymethod.Method(x.method).Advice(x.f.DataBytes[d.Name]); advice != "" {
		reason += "; " + advice
	}
	return d.Name, reason
}

// chooseDonor prefers a replica, which spares the primary, and then the target's site. It returns -1 after a refusal.
func (x *rebuildPlanner) chooseDonor(named string) (int, string) {
	c, k, f, target := x.c, x.k, x.f, x.i
	if named != "" {
		return x.namedDonor(named)
	}
	var able []int
	var against []string
	lagging := false
	for j, s := range c.Servers {
		if j == target || j == c.Primary {
			continue
		}
		why, lag := x.unfitUnnamedDonor(j)
		if why == "" {
			able = append(able, j)
			continue
		}
		lagging = lagging || lag && !c.leavesOut(j) // the delayed replica of a pair never catches up
		against = append(against, s.Name+": "+why)
	}
	if len(able) > 0 {
		site := x.t.Site
		best := slices.MinFunc(able, func(a, b int) int {
			s, t := c.Servers[a], c.Servers[b]
			return cmp.Or(-topology.CompareBool(s.Site == site, t.Site == site), topology.CompareBool(s.LowDisk != "", t.LowDisk != ""),
				cmp.Compare(f.Lag[s.Name], f.Lag[t.Name]), cmp.Compare(a, b))
		})
		return best, fmt.Sprintf("%s is copied: it is a healthy replica", c.Servers[best].Name)
	}
	primary := c.Servers[c.Primary]
	why, _ := x.unfitUnnamedDonor(c.Primary)
	switch {
	case lagging:
		k.refuse("donor_lags", "wait, or name one: --from "+primary.Name,
			"no replica is close enough to the primary to be copied: %s", strings.Join(against, "; "))
		return -1, ""
	case why != "":
		k.refuse("no_donor", "fix the problem on one of them",
			"there is no server whose data could be copied: %s", strings.Join(append(against, primary.Name+": "+why), "; "))
		return -1, ""
	}
	text := primary.Name + ", the primary, is copied: there is no other suitable donor"
	if len(against) > 0 {
		text += " (" + strings.Join(against, "; ") + ")"
	}
	return c.Primary, text
}

func (x *rebuildPlanner) namedDonor(named string) (int, string) {
	c, k, target := x.c, x.k, x.i
	j := c.Index(named)
	if j < 0 || j == target {
		k.refuse("no_donor", "name another server of the cluster", "%q cannot be copied to %s", named, c.Servers[target].Name)
		return -1, ""
	}
	switch why, lag := x.unfitDonor(j); {
	case lag:
		k.doubt("donor_lags", "wait, name another, or override", "%s is not close enough to the primary to be copied: %s", named, why)
	case why != "":
		k.refuse("no_donor", "name another server", "%s cannot be copied: %s", named, why)
	}
	return j, named + " is copied: it was named by an operator"
}

// unfitUnnamedDonor is unfitDonor for a server that no operator has named. In a rescue mode, its pages may be damaged.
func (x *rebuildPlanner) unfitUnnamedDonor(j int) (why string, lag bool) {
	if s := &x.c.Servers[j]; s.Rescue.On() {
		return s.RescueMode().Text, false
	}
	return x.unfitDonor(j)
}

// unfitDonor says why server j must not be copied, "" if it may. lag is set if its lag is the only reason.
func (x *rebuildPlanner) unfitDonor(j int) (why string, lag bool) {
	c, f, s, t := x.c, x.f, x.c.Servers[j], x.t
	switch unfit := evidence.MayServe(&s, &c.Servers[c.Primary], evidence.Copy); {
	case !s.Up():
		return s.Why(), false
	case s.Maintenance:
		return "it is in maintenance", false
	case !unfit.OK():
		return unfit[0].Text, false
	case c.uncopyable(j) != "":
		return c.uncopyable(j), false
	case t.Flavor != topology.FlavorUnknown && s.Flavor != t.Flavor:
		return fmt.Sprintf("it is %s", s.Flavor), false
	case t.EverSeen && !copymethod.Method(x.method).CanCopy(s.Version, t.Version):
		return fmt.Sprintf("it has version %s, and %s has %s", s.Version.Text, t.Name, t.Version.Text), false
	case j == c.Primary:
		return "", false
	}
	link := c.linkFrom(j, c.Primary)
	switch {
	case link == nil:
		return "it does not replicate from " + c.Servers[c.Primary].Name, false
	case s.Omits(link):
		return "replication filters are set: it lacks data", false
	case !link.Running():
		return fmt.Sprintf("its replication does not run (IO %s, SQL %s)", link.IO, link.SQL), false
	}
	d, known := f.Lag[s.Name]
	switch {
	case f.LagLimit <= 0:
	case !known:
		return "its replication lag is not known", true
	case d > f.LagLimit:
		return fmt.Sprintf("it is %v behind", human.Duration(d)), true
	}
	return "", false
}

// chooseMethod prefers the embedding program's function. Only the built-in methods get the login.
func (x *rebuildPlanner) chooseMethod(login *operation.Login) {
	if x.f.Function {
		x.method = operation.ByFunction
		return
	}
	x.method = operation.Method(copymethod.Choose(x.primary.Flavor, x.p.RebuildCommand))
	if x.method != operation.ByCommand {
		x.login = login
	}
}

// checkMethod refuses if there is no way to copy from the donor, which is -1 for none.
func (x *rebuildPlanner) checkMethod(donor int) {
	c, k, f, m, t := x.c, x.k, x.f, x.method, x.t
	switch {
	case m != operation.ByClone && m != operation.ByDump:
	case x.login == nil && x.p.RebuildUser == "":
		k.refuse("no_rebuild_method", "give an administrator's login: repeat the command with -u admin -p",
			"no method is configured to copy the data of a server without a login")
	case !t.Up():
		k.refuse("target_down", "start it, with an empty data directory if need be (docs/operate/rebuild.md)",
			"%s does not answer: %s", t.Name, t.Why())
	case m == operation.ByDump || donor < 0:
	case !hasClonePlugin(t.Version):
		k.refuse("no_clone_plugin", "upgrade it, or set rebuild_command",
			"%s has version %s, and the clone plugin needs 8.0.17", t.Name, t.Version.Text)
	default:
		for _, s := range []topology.Server{t, c.Servers[donor]} {
			if why := f.NoClone[s.Name]; why != "" && x.login == nil { // an administrator installs it
				k.refuse("no_clone_plugin", f.cloneRemedy(&s), "the clone plugin cannot be used on %s: %s", s.Name, why)
			}
		}
		if name := c.Servers[donor].Name; len(f.Unclonable[name]) > 0 {
			k.refuse("not_innodb",
				"convert them on the primary with ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DEFAULT, or set rebuild_command",
				"the clone plugin copies only InnoDB tables, so these tables of %s would be empty on %s: %s", name, t.Name, some(f.Unclonable[name], ", "))
		}
	}
}

func (f RebuildFacts) cloneRemedy(s *topology.Server) string {
	if f.Unasked[s.Name] {
		return "repeat the command"
	}
	return accounts.Unlogged("INSTALL PLUGIN clone SONAME 'mysql_clone.so'", s) + ", or plugin-load-add in its my.cnf"
}

// hasClonePlugin reports whether the clone plugin exists for a version of MySQL.
func hasClonePlugin(v topology.Version) bool { return v.AtLeast(8, 0, 17) }

// checkAcknowledged refuses a donor whose commits hang: a backup waits for running commits, and would never end.
func (x *rebuildPlanner) checkAcknowledged(donor int) {
	c, k := x.c, x.k
	d := c.Servers[donor]
	if !d.SemiSync.Waits() || len(topology.Acknowledgers(c.Servers, c.Graph, donor)) > 0 || !x.copyAwaitsCommits(&d) {
		return
	}
	remedy := fmt.Sprintf("SET GLOBAL %senabled=0 on %s, and 1 again when a replica replicates: until then what is written is on %s alone",
		d.SemiSync.Prefix(), d.Name, d.Name)
	if slices.ContainsFunc(k.refusals, func(r operation.Refusal) bool { return !r.Force }) { // turning semi-sync off would not be enough
		remedy = "bring a replica back first"
	}
	k.refuse("unacknowledged", remedy, "no replica acknowledges commits on %s: they wait indefinitely and would block the copy", d.Name)
}

// copyAwaitsCommits reports whether unacknowledged commits would block the copy. A MySQL donor shows whether it has any, and a
// clone waits for them after it has deleted the target's data. A rebuild_command may do without them.
func (x *rebuildPlanner) copyAwaitsCommits(donor *topology.Server) bool {
	return donor.Flavor == topology.MariaDB || x.method == operation.ByClone && !donor.Committing.ForUUID(donor.UUID).IsEmpty()
}

// donorLoad estimates for how long the donor is under extra load.
func donorLoad(donor topology.Server, f RebuildFacts) string {
	n, known := f.DataBytes[donor.Name]
	if !known {
		return fmt.Sprintf("; %s is under extra load while its data, of unknown size, is read", donor.Name)
	}
	return fmt.Sprintf("; %s is under extra load while its %s of data are read: %v at %s a second", donor.Name, human.Size(n),
		max(time.Duration(float64(n)/assumedRate*float64(time.Second)), time.Second).Round(time.Second), human.Size(assumedRate))
}

// deleted says what the target loses.
func deleted(t topology.Server, m operation.Method) string {
	if m == operation.ByClone {
		return fmt.Sprintf("all databases and binary logs on %s are deleted", t.Name)
	}
	return fmt.Sprintf("all databases, binary logs and relay logs on %s are deleted", t.Name)
}
