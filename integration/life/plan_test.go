package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// event is something that happens to a healthy cluster. When run returns, all servers and daemons run.
type event struct {
	name string
	run  func(*life)
	// calm events have no incident during which the daemons could be compared.
	calm bool
	// quiet events must send no mail. Others may send one alarm and one all-clear.
	quiet bool
	// leaderless events have a time without a primary monitor.
	leaderless bool
	// myISAM gives the shop a MyISAM table, with a writer, for the time of the event.
	myISAM bool
	// gate events make up the short lives that every change has to pass.
	gate bool
	// long events are left out of all short lives.
	long bool
}

// creation begins every life.
var creation = event{name: "create", run: (*life).create, calm: true, leaderless: true}

// round has every event. A life is a series of rounds, each in another order.
var round = []event{
	{name: "crash", run: (*life).crash, gate: true},
	{name: "freeze", run: (*life).freeze, gate: true},
	{name: "shutdown", run: (*life).shutDown, myISAM: true},
	{name: "host-loss", run: (*life).loseHost},
	{name: "power-failure", run: (*life).losePower, leaderless: true, gate: true},
	{name: "reinstall", run: (*life).reinstall},
	{name: "replace", run: (*life).replace},
	{name: "switchover", run: (*life).switchOverSlowly, quiet: true, myISAM: true, gate: true},
	{name: "by-hand", run: (*life).switchOverByHand},
	{name: "rolling", run: (*life).roll, quiet: true, myISAM: true},
	{name: "maintenance", run: (*life).maintain, quiet: true, myISAM: true},
	{name: "rebuild", run: (*life).rebuild, quiet: true, gate: true},
	{name: "grow", run: (*life).grow, calm: true, quiet: true},
	{name: "shrink", run: (*life).shrink, calm: true, quiet: true},
	{name: "password", run: (*life).changePasswords, calm: true, quiet: true},
	{name: "restart", run: (*life).restartAll, leaderless: true, myISAM: true},
	{name: "backup", run: (*life).backUp},
	{name: "reboot", run: (*life).rebootPrimary, quiet: true, myISAM: true, gate: true},
	{name: "daemon-restart", run: (*life).restartDaemons, calm: true, quiet: true},
	{name: "reboot-replica", run: (*life).rebootReplica, quiet: true, myISAM: true, long: true},
	{name: "reboot-all", run: (*life).rebootAll, leaderless: true, calm: true, myISAM: true, long: true},
	{name: "crash-myisam", run: (*life).crashWithIndex, myISAM: true, long: true},
	{name: "frozen-replica", run: (*life).neglectReplica, long: true},
	{name: "forgotten-lock", run: (*life).neglectLock, long: true},
	{name: "silent-replica", run: (*life).silenceReplica, long: true},
}

func namesOf(events []event) (names []string) {
	for _, e := range events {
		names = append(names, e.name)
	}
	return names
}

// plan returns the first n events of a seed.
func plan(n int, seed uint64) (events []event) {
	random := rand.New(rand.NewPCG(seed, 0))
	for len(events) < n {
		next := shuffled(random, round)
		// Two servers could not survive the other events.
		if grow, shrink := slices.Index(namesOf(next), "grow"), slices.Index(namesOf(next), "shrink"); shrink < grow {
			next[grow], next[shrink] = next[shrink], next[grow]
		}
		events = append(events, next...)
	}
	return events[:n]
}

// mostlyPair moves each shrink up to the grow before it, so that all other events meet two servers.
func mostlyPair(events []event) (moved []event) {
	for _, e := range events {
		switch e.name {
		case "grow":
			moved = append(moved, e, round[slices.Index(namesOf(round), "shrink")])
		case "shrink":
		default:
			moved = append(moved, e)
		}
	}
	return moved
}

// shortLife is the first round of a seed without the long events, and with either the gate's events or the others.
func shortLife(seed uint64, gate bool) []event {
	return slices.DeleteFunc(plan(len(round), seed), func(e event) bool { return e.long || e.gate != gate })
}

func shuffled[T any](random *rand.Rand, items []T) []T {
	items = slices.Clone(items)
	random.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items
}

// parsePlan reads a number of events, or a list of their names.
func parsePlan(text string, seed uint64) (events []event, err error) {
	if n, err := strconv.Atoi(text); err == nil && n > 0 {
		return plan(n, seed), nil
	}
	for name := range strings.SplitSeq(text, ",") {
		i := slices.Index(namesOf(round), name)
		if i < 0 {
			return nil, fmt.Errorf("there is no event %q: give a positive number, or some of %s", name, strings.Join(namesOf(round), ","))
		}
		events = append(events, round[i])
	}
	return events, nil
}

func TestPlan(t *testing.T) {
	for seed := range uint64(50) {
		names := namesOf(plan(3*len(round), seed))
		require.Equal(t, names[:7], namesOf(plan(7, seed)), "a shorter life replays the beginning")
		require.NotEqual(t, names, namesOf(plan(len(names), seed+1)))
		for part := range slices.Chunk(names, len(round)) {
			require.ElementsMatch(t, namesOf(round), part)
			require.Less(t, slices.Index(part, "grow"), slices.Index(part, "shrink"))
		}
	}
	require.Contains(t, namesOf(shortLife(1, true)), "reboot")
	require.Subset(t, namesOf(shortLife(1, false)), []string{"grow", "shrink"})
	require.Contains(t, strings.Join(namesOf(mostlyPair(plan(len(round), 1))), ","), "grow,shrink")
	events, err := parsePlan("rebuild,crash,crash", 1)
	require.NoError(t, err)
	require.Equal(t, []string{"rebuild", "crash", "crash"}, namesOf(events))
	for _, bad := range []string{"0", "-3", "crash,", "flood"} {
		_, err := parsePlan(bad, 1)
		require.ErrorContains(t, err, "there is no event")
	}
}
