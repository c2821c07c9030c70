// Command mutants shows that the simulation notices what it should: it breaks one
// rule of the monitors' code at a time and counts the runs until an invariant is
// found broken. It is run by 'make sim-mutants' in the root of the repository.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

type mutant struct {
	rule string // what is broken
	edit
	// too is where else the rule is kept: each place alone would do.
	too []edit
}

type edit struct{ file, from, to string }

var mutants = []mutant{
	{"a majority is more than half", edit{"election/election.go", "t.Needed = of/2 + 1", "t.Needed = of / 2"}, nil},
	{"a new majority settles", edit{"election/election.go", "settles := t.Since + c.Timing.Settle", "settles := t.Since"}, nil},
	{"a vote beside a settled majority counts at once only if that is proved", edit{"election/election.go", "fresh >= needed {", "fresh >= 0 {"}, nil},
	{"a majority that has not settled only replaces a dead primary", edit{"election/election.go", "			d.Quick = true", "			d.Role = Primary"}, nil},
	{"a lock is believed for a lease only", edit{"locks/timing.go", "t.Lease = min(t.WaitTimeout, t.Notice) - t.Margin", "t.Lease = time.Minute"}, nil},
	{"a lease begins before the query is sent", edit{"locks/state.go", "t.SentAt = max(t.SentAt, r.SentAt)", "t.SentAt = r.DoneAt"}, nil},
	{"the role ends with the lease", edit{"monitor/monitor.go", "if left := v.lease - m.clock.Now(); left > 0 {", "if left := v.lease - m.clock.Now(); left > 0 || v.lease > 0 {"}, nil},
	{"an expired view offers nothing", edit{"monitor/monitor.go", "if v.Primary == nil || left <= 0 {", "if v.Primary == nil {"}, nil},
	{"only a usable server is published", edit{"monitor/offer.go", "allowed := c.Usable", "allowed := c.Name != \"\""}, nil},
	{"a publication needs both locks of one holder", edit{"monitor/offer.go", "case r.Published() && sv.Writable():", "case r.PrimaryLock.State == locks.Other && sv.Writable():"}, nil},
	{"a stale publication is not followed", edit{"monitor/offer.go", "case r.Published() && noMajority(s.d.Tally):", "case false:"}, nil},
	{"a publication from before a silence is not followed", edit{"monitor/offer.go", "case r.Published() && s.old[sv.Name].left > 0 &&", "case false &&"}, nil},
	{"a lock is as old as the answer that shows it", edit{"monitor/absence.go", "w.backAt + t.WaitTimeout - r.SentAt; w.before", "w.backAt + t.WaitTimeout - now; w.before"}, nil},
	{"a lock on another server than the one followed last is stale", edit{"monitor/offer.go", "case r.Published() && m.mayTakeWrites(s, sv.Name):", "case false:"},
		[]edit{{"monitor/offer.go", "s.old[sv.Name].long || (m.chosen != \"\" && m.chosen != sv.Name)", "s.old[sv.Name].long"}}},
	{"the first publication that a monitor sees may be old", edit{"monitor/absence.go", "if !w.known {", "if false {"}, nil},
	{"what a monitor remembers is old once it has lost the majority", edit{"monitor/offer.go", "m.led = m.led && s.d.Since <= m.offeredAt", "m.led = m.led || false"},
		[]edit{{"monitor/offer.go", "m.promoted, m.led = \"\", false", "m.promoted = \"\""}, {"monitor/tick.go", "m.mem, m.before = memory{}, nil", "m.before = nil"}}},
	{"who takes over compares what it followed", edit{"monitor/offer.go", "if ahead := topology.Ahead(s.servers, i, false); ahead != \"\" {\n			allowed", "if ahead := \"\"; ahead != \"\" {\n			allowed"}, nil},
	{"what is below a relay that is down counts", edit{"monitor/operation/compare.go", "return c.beyond(i, j)", "return false"}, nil},
	{"a relay may have lost what it has passed on", edit{"monitor/operation/compare.go", "return c.lost(source, p) }) {", "return false }) {"}, nil},
	{"nobody has more than who was promoted already", edit{"monitor/operation/failover.go", "		plan.Steps = append(plan.Steps, nobodyHasMore(plan.To, from.Name))\n", ""}, nil},
	{"relay log that was thrown away is remembered", edit{"monitor/operation/steps.go", "id != \"\" && !lossy {", "id == \"never\" {"}, nil},
	{"no replica acknowledges what a hung primary still commits", edit{"monitor/operation/failover.go", "if from.SemiSync.PrimaryOn {\n		out = append(out, pl.noOther", "if false {\n		out = append(out, pl.noOther"}, nil},
	{"no replica acknowledges what another one that is silent still commits", edit{"monitor/operation/failover.go", "(!silent || !pl.p.AutoRejoin)", "(!silent || true)"}, nil},
	{"a server followed through a silent one only is not the primary", edit{"topology/primary.go", "len(names) > near {", "len(names) > 1<<40 {"}, nil},
	{"a read-only server that a silent one may have replaced is not opened", edit{"monitor/keep.go", "return topology.BehindSilent(s.servers, s.graph, primary)", "return \"\""}, nil},
	{"a monitor that was cut off looks anew", edit{"monitor/offer.go", "if !m.led && s.now-m.offeredAt > s.timing.Notice {", "if false {"}, nil},
	{"a primary that started again is compared with its replicas", edit{"monitor/offer.go", "if c.Usable && m.unproven {", "if false {"}, nil},
	{"an unreachable primary is replaced when its locks are gone", edit{"monitor/operation/detect.go", "p.LockSentAt+s.silentAfter(), s.MajoritySince+s.Timing.TakeoverAfter()", "0"}, nil},
	{"a publication that failed proves nothing", edit{"monitor/tick.go", "mem.unproven || o.unproven", "mem.unproven"}, nil},
	{"a primary does not go on replicating from a silent server", edit{"monitor/keep.go", "silent := link.IO != \"Yes\" &&", "silent := false &&"}, nil},
	{"a dead primary has closed the connection", edit{"monitor/operation/detect.go", "case !p.PeerClosed:", "case false:"}, nil},
	{"replicas of a dead primary have lost it", edit{"monitor/operation/detect.go", "link != nil && link.IO == \"Yes\" {\n			connected", "link != nil && link.IO == \"never\" {\n			connected"}, nil},
	{"forged evidence needs semi-sync that never falls back", edit{"monitor/operation/detect.go", "if s.Mode != election.MajorityOfAll || s.Policy.TrustEvidence {", "if true {"}, nil},
	{"the relay log is applied before a promotion", edit{"monitor/operation/steps.go", "n := s.Unapplied(link); n > 0 {", "n := s.Unapplied(link); n > 1<<40 {"}, nil},
	{"the most advanced replica is promoted", edit{"topology/candidate.go", "best := slices.MinFunc(most.Best,", "most.Best = []int{len(able) - 1}\n	best := slices.MinFunc(most.Best,"}, nil},
	{"nobody has more when it is promoted", edit{"monitor/operation/failover.go", "case behind(c, i, j):", "case false:"}, nil},
	{"a switchover waits until the target has all", edit{"monitor/operation/steps.go", "if !covers(t, p.BinlogPos) {", "if false {"}, nil},
	{"a switchover sets the primary read-only first", edit{"monitor/operation/switchover.go", "	plan.Steps = append(plan.Steps, ro)\n	catchUp :=", "	catchUp :="}, nil},
	{"who holds no majority does not operate", edit{"monitor/operate.go", "if s.d.Role != election.Primary && !s.d.Quick {", "if s.d.Role == election.Secondary && s.d.Tally.Held == 0 {"}, nil},
	{"a server beside the primary is read-only", edit{"monitor/keep.go", "return m.d.cfg.Policy.AutoRejoin || m.d.cfg.Policy.EnforceReadOnly", "return false"}, nil},
	{"what was left read-only is opened", edit{"topology/primary.go", "		if i := idle(servers, g); i >= 0 {", "		if i := idle(servers, g); i >= 1<<40 {"}, nil},
	{"a fence command that failed is not believed", edit{"monitor/fence.go", "f.off = err == nil", "f.off = true"}, nil},
	{"only who sees a minority sets a primary read-only without a majority", edit{"monitor/fence.go", "s.d.Tally.Running >= s.d.Tally.Needed || ", ""}, nil},
	{"commits go on when an operation has ended", edit{"monitor/operate.go", "	defer func() { m.letGo(ctx, h) }()\n", ""}, nil},
	{"a server that was started since its rebuild began is left out", edit{"monitor/rebuild.go", "if servers[i].StartedAt+restartSlack >", "if servers[i].StartedAt-1<<60 >"}, nil},
	{"servers that come back do not cost a majority of the running ones", edit{"election/election.go", "!s.Completing && next.complete(", "!s.Completing && false && next.complete("}, nil},
	{"who has more is asked last before a promotion", edit{"monitor/operation/failover.go", "		out = append(out, last)\n", "		_ = last\n"}, nil},
	{"a publication is followed no longer than its holder is known to be there", edit{"locks/timing.go", "u.Sent+t.SilentAfter()-t.Timeout/2-t.drift())", "sentAt+t.Lease)"}, nil},
	{"what was read late counts as sent before the look", edit{"locks/use.go", "u.last.Sent = max(u.last.Sent, a.sentAt)", "u.last.Sent = max(u.last.Sent, at)"}, nil},
	{"locks are released without a majority", edit{"election/election.go", "	d.Release = holding\n	if before.Attempting", "	d.Release = false\n	if before.Attempting"}, nil},
	{"a replica that was started again does not wait for itself", edit{"monitor/operation/run.go", "if !strings.Contains(call.SQL, mariadb.SemiSyncPrimaryOff) {", "if false {"}, nil},
	{"who gains the majority reads which server was made the primary last", edit{"monitor/operate.go", "if s.d.Role == election.Settling && m.shared.readAt < s.d.Since {", "if false {"}, nil},
	{"a first offer before settling needs answers of since then", edit{"monitor/offer.go", "case !asked:", "case !asked && false:"}, nil},
	{"no third server is published while the primary moves", edit{"monitor/offer.go", "if s.moving && c.Name != m.chosen {", "if false {"}, nil},
	{"a primary is not offered again while another may have been promoted", edit{"monitor/offer.go", "if allowed && s.promoting {", "if false {"}, nil},
	{"a majority is asked again before each statement", edit{"monitor/servers.go", "if held < h.s.d.Tally.Needed {", "if held < 0 {"}, nil},
	{"a primary from which a replica receives is alive", edit{"monitor/operation/detect.go", "alive != \"\" && !p.Evidence.Reachable()", "alive != \"\" && false"}, nil},
	{"an equal number by another server is another transaction", edit{"topology/primary.go", "return cur.Server == id.Server || !logged", "return cur.Server == id.Server || !logged || logged"}, nil},
	{"what another server's replica has received counts", edit{"monitor/operation/failover.go", "if more := c.foreign(to, j); more != \"\" {", "if more := c.lacking(to, s.SlavePos); more != \"\" {"}, nil},
	{"a failover blocks the next one", edit{"monitor/shared.go", "f.Acknowledged || block < 0 ||", "f.Acknowledged || block != 0 ||"}, nil},
	{"a server that has no connection left has not failed", edit{"topology/server.go", "return e == Refused ||", "return e == TooManyConnections || e == Refused ||"}, nil},
	{"what a server has skipped of its own is missing", edit{"topology/candidate.go", "	if lost := skipped(s, &servers[primary]); lost != \"\" {", "	if lost := skipped(s, &servers[primary]); lost == \"never\" {"}, nil},
	{"a former primary takes back what it wrote itself", edit{"monitor/operation/rejoin.go", "	return out\n}\n\n// checkHistory", "	return nil\n}\n\n// checkHistory"}, nil},
	{"a server has joined when it is seen to replicate", edit{"monitor/operation/steps.go", "case link.IO == \"Yes\" && link.SQL == \"Yes\" && link.SourceServerID == c.Servers[p].ServerID:", "case true:"}, nil},
	{"what is below a write of its own counts", edit{"topology/primary.go", "		return s.earlier(other)\n", "		return \"\", false\n"}, nil},
	{"only a settled majority is kept with half", edit{"election/election.go", "o, s.Role == Primary)", "o, s.Role != Secondary)"}, nil},
	{"a candidate that was started again is compared anew", edit{"monitor/operation/run.go", "case st.turn && r.restarted(c):", "case false:"}, nil},
	{"what an operation has sent ends with it", edit{"monitor/operate.go", "if len(ends) > 0 && h.Verify", "if false && h.Verify"}, nil},
	{"a part of a transaction is not dropped by half", edit{"monitor/operation/undo.go", "done = append(done, r.meanwhile...)", ""}, nil},
	{"a promotion cannot be carried out after it was taken back", edit{"monitor/operation/resend.go", "if late && st.turn && server.Up() &&", "if false && st.turn && server.Up() &&"}, nil},
	{"what a former primary has lost counts", edit{"monitor/operation/compare.go", "(w == j || last.Seq", "(true || last.Seq"}, nil},
	{"a server that has no connection left counts as running", edit{"election/election.go", "of = t.Running + t.Full", "of = t.Running"}, nil},
	{"what may be old stays so after another silence", edit{"monitor/absence.go", "doubted := w.long &&", "doubted := false && w.long &&"}, nil},
	{"a copy that was connected is not used again", edit{"monitor/operation/rebuild.go", "	if len(t.Replication) > 0 {\n		return false", "	if false {\n		return false"}, nil},
	{"a server with a new connection is looked at before it is published", edit{"monitor/offer.go", "allowed && s.seenOver(i) !=", "false && s.seenOver(i) !="}, nil},
	{"what a server has that is gone for a moment counts", edit{"monitor/writes.go", "aheadBefore(lately(servers, i, m.clock.Now(), m.timing),", "aheadBefore(servers,"}, nil},
	{"a server that answers again is looked at before its data is deleted", edit{"monitor/operation/copy.go", "if !target.Up() && s.Execute(", "if false && s.Execute("}, nil},
}

// bound is a time of the timing that could be shorter, or longer, if it were not
// needed; in percent of what it is.
type bound struct {
	name      string
	file      string
	from, to  string // the latter with a place for the percentage
	inPercent []int
}

var bounds = []bound{
	{"how long a majority settles", "election/election.go", "settles := t.Since + c.Timing.Settle", "settles := t.Since + c.Timing.Settle*%d/100", []int{95, 90, 75, 50, 25}},
	{"how long after the last byte an unreachable primary is replaced", "monitor/operation/detect.go",
		"max(v.At, p.LockSentAt+s.silentAfter(),", "max(p.LockSentAt+s.silentAfter()*%d/100,", []int{95, 90, 75, 50, 25}},
	{"how long after the majority was gained an unreachable primary is replaced ", "monitor/operation/detect.go",
		"s.MajoritySince+s.Timing.TakeoverAfter()", "s.MajoritySince+s.Timing.TakeoverAfter()*%d/100", []int{95, 90, 75, 50, 25}},
	{"how long a lock is believed (lease)", "locks/timing.go", "t.Lease = min(t.WaitTimeout, t.Notice) - t.Margin", "t.Lease = (min(t.WaitTimeout, t.Notice) - t.Margin) * %d / 100", []int{105, 110, 125, 150, 200, 300}},
	{"how long a published primary is followed", "locks/timing.go",
		"min(sentAt+t.Lease, u.Sent+t.SilentAfter()-t.Timeout/2-t.drift())",
		"min(sentAt+t.Lease*%[1]d/100, u.Sent+(t.SilentAfter()-t.Timeout/2-t.drift())*%[1]d/100)", []int{105, 110, 125, 150, 200, 300}},
}

// searchBounds says for each bound by how much it can be missed until that shows.
func searchBounds(ctx context.Context, dir string, seeds int, only string) error {
	fmt.Println("| Time | Percent of it | Invariant | Runs | Seed |\n|---|---|---|---|---|")
	for _, b := range bounds {
		if !strings.Contains(b.name, only) {
			continue
		}
		for _, percent := range b.inPercent {
			rule, runs, seed, err := try(ctx, dir, mutant{b.name, edit{b.file, b.from, fmt.Sprintf(b.to, percent)}, nil}, seeds)
			if err != nil {
				return fmt.Errorf("%s: %w", b.name, err)
			}
			if rule == "" {
				rule, runs = "not found", fmt.Sprint(seeds)
			}
			fmt.Printf("| %s | %d | %s | %s | %s |\n", b.name, percent, rule, runs, seed)
		}
	}
	return nil
}

var (
	found     = regexp.MustCompile(`run (\d+), seed (\d+): (\w+)`)
	script    = regexp.MustCompile(`--- FAIL: TestScripts/(\w+)[^§]*?Rule:"(\w+)"`)
	violation = regexp.MustCompile(`Rule:"(\w+)"`)
	failed    = regexp.MustCompile(`--- FAIL: (\w+)`)
)

func main() {
	seeds := flag.Int("seeds", 2000, "runs after which a mutant counts as not found")
	only := flag.String("only", "", "only mutants whose rule contains this text")
	times := flag.Bool("bounds", false, "change times of the timing, not rules")
	keep := flag.String("build", "", "only build the simulation with the rule broken that -only names, as this file")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	if *keep != "" {
		err = buildOne(ctx, *only, *keep)
	} else {
		err = run(ctx, *seeds, *only, *times)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context, seeds int, only string, times bool) error {
	dir, err := os.MkdirTemp("", "lockstep-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if times {
		return searchBounds(ctx, dir, seeds, only)
	}
	missed := 0
	fmt.Println("| Rule that is broken | Invariant | Runs | Seed |\n|---|---|---|---|")
	for _, m := range mutants {
		if !strings.Contains(m.rule, only) {
			continue
		}
		rule, runs, seed, err := try(ctx, dir, m, seeds)
		if err != nil {
			return fmt.Errorf("%s: %w", m.rule, err)
		}
		if rule == "" {
			missed++
			rule, runs, seed = "not found", fmt.Sprint(seeds), ""
			if test := units(ctx, dir); test != "" {
				rule = "not found, but by " + test
			}
		}
		fmt.Printf("| %s | %s | %s | %s |\n", m.rule, rule, runs, seed)
	}
	if missed > 0 {
		return fmt.Errorf("the simulation has not found %d mutants", missed)
	}
	return nil
}

// buildOne builds the simulation with the first rule broken whose text contains only.
func buildOne(ctx context.Context, only, file string) error {
	i := slices.IndexFunc(mutants, func(m mutant) bool { return strings.Contains(m.rule, only) })
	if i < 0 {
		return fmt.Errorf("no rule contains %q", only)
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "lockstep-mutants-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	return build(ctx, dir, mutants[i], file)
}

// build builds the simulation with one rule broken, from files in dir that also serve to
// run other tests so.
func build(ctx context.Context, dir string, m mutant, binary string) error {
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	texts := map[string]string{}
	for _, e := range append([]edit{m.edit}, m.too...) {
		if _, ok := texts[e.file]; !ok {
			text, err := os.ReadFile(e.file)
			if err != nil {
				return err
			}
			texts[e.file] = string(text)
		}
		if strings.Count(texts[e.file], e.from) != 1 {
			return fmt.Errorf("%s must contain this once: %s", e.file, e.from)
		}
		texts[e.file] = strings.Replace(texts[e.file], e.from, e.to, 1)
	}
	replace := map[string]string{}
	for file, text := range texts {
		mutated := filepath.Join(dir, strings.ReplaceAll(file, "/", "_"))
		if err := os.WriteFile(mutated, []byte(text), 0o600); err != nil {
			return err
		}
		replace[filepath.Join(root, file)] = mutated
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, "./internal/test/sim")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// try builds the simulation with one rule broken and runs it until that shows.
func try(ctx context.Context, dir string, m mutant, seeds int) (rule, runs, seed string, err error) {
	binary := filepath.Join(dir, "sim.test")
	if err := build(ctx, dir, m, binary); err != nil {
		return "", "", "", err
	}
	tests, err := play(ctx, binary, "-test.skip", "^TestInvariants$")
	if hit := script.FindSubmatch(tests); hit != nil {
		return string(hit[2]), "the script " + string(hit[1]), "", nil
	}
	if hit := failed.FindSubmatch(tests); hit != nil {
		invariant := "of the test"
		if v := violation.FindSubmatch(tests); v != nil {
			invariant = string(v[1])
		}
		return invariant, "the test " + string(hit[1]), "", nil
	}
	if err != nil {
		return "", "", "", fmt.Errorf("%w: %s", err, tests[max(0, len(tests)-2000):])
	}
	if invariant, name := models(ctx, dir); name != "" {
		return invariant, "the model " + name, "", nil
	}
	out, err := play(ctx, binary, "-test.run", "^TestInvariants$", "-stop", "-seeds", fmt.Sprint(seeds))
	if hit := found.FindSubmatch(out); hit != nil {
		return string(hit[3]), string(hit[1]), string(hit[2]), nil
	}
	if err != nil {
		return "", "", "", fmt.Errorf("%w: %s", err, out[max(0, len(out)-2000):])
	}
	return "", "", "", nil
}

// play runs the simulation on one thread, which takes the least time of the
// processor for a run.
func play(ctx context.Context, binary string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = filepath.Join("internal", "test", "sim")
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=1600")
	return cmd.CombinedOutput()
}

// models goes through the small models and says which invariant one of them finds broken, ""
// for none.
func models(ctx context.Context, dir string) (invariant, name string) {
	invariants := map[string]string{"TestModel": "E1", "TestFollowModel": "E2", "TestChoiceIsSound": "P1", "TestEveryFailoverPlan": "P1"}
	name = units(ctx, dir, "-run", "^("+strings.Join(slices.Sorted(maps.Keys(invariants)), "|")+")$")
	return invariants[name], name
}

// units names the first test of the packages' own that notices a broken rule, ""
// for none.
func units(ctx context.Context, dir string, args ...string) string {
	cmd := exec.CommandContext(ctx, "go", slices.Concat([]string{"test", "-vet=off", "-overlay", filepath.Join(dir, "overlay.json")}, args,
		[]string{"./locks", "./election", "./topology", "./monitor", "./monitor/operation"})...)
	out, err := cmd.CombinedOutput()
	if hit := failed.FindSubmatch(out); err != nil && hit != nil {
		return string(hit[1])
	}
	return ""
}
