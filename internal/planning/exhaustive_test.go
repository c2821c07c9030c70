package planning

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

var exhaustive = flag.Bool("exhaustive", false, "go through all states, not through every 97th")

// shape is a replica with what is true of it in numbers: transactions 0-1-1 to
// 0-1-3 are the primary's.
type shape struct {
	server            topology.Server
	source            int // number of the server that it replicates from; 0 for none
	received, applied int
	own               bool // has a transaction that it wrote itself
	stopped           bool // neither thread runs
}

func (s shape) has() int { return max(s.received, s.applied) }

// shapes are all ways in which replica n of three servers can look.
func shapes(n int) []shape {
	var out []shape
	for _, up := range []bool{true, false} {
		for _, ro := range []bool{true, false} {
			for _, own := range []bool{true, false} {
				for source := range 4 {
					if source == n {
						continue
					}
					for _, run := range [][2]string{{"Connecting", "Yes"}, {"Connecting", "No"}, {"No", "Yes"}, {"No", "No"}} {
						for done := 1; done <= 3; done++ {
							for got := done; got <= 3; got++ {
								if source == 0 && (got > done || run[0] != "No" || run[1] != "No") {
									continue
								}
								out = append(out, newShape(n, source, up, ro, own, run, done, got))
							}
						}
					}
				}
			}
		}
	}
	return out
}

func newShape(n, source int, up, ro, own bool, run [2]string, done, got int) shape {
	s := replica(n, max(source, 1), applied(fmt.Sprintf("0-1-%d", done)), received(fmt.Sprintf("0-1-%d", got)), threads(run[0], run[1]))
	if own {
		s.BinlogState = state(fmt.Sprintf("0-1-%d,0-%d-4", done, n))
		s.CurrentPos = position(fmt.Sprintf("0-%d-4", n))
		s.BinlogPos = s.CurrentPos
	}
	if source == 0 {
		s.Replication = nil
	}
	if !up {
		s.Evidence = topology.TimedOut
	}
	if !ro {
		s.ReadOnly = topology.No
	}
	return shape{server: s, source: source, received: got, applied: done, own: own, stopped: run[0] == "No" && run[1] == "No"}
}

// TestEveryFailoverPlan goes through all clusters of a failed primary and two
// replicas of shapes. What a plan must not lose is told from the numbers of the
// shapes, not by the code that compares GTIDs.
func TestEveryFailoverPlan(t *testing.T) {
	t.Parallel()
	stride := 97
	if *exhaustive {
		stride = 1
	}
	second, third := shapes(2), shapes(3)
	n, plans := 0, 0
	refused := map[string]int{}
	for _, why := range []topology.Evidence{topology.Refused, topology.TimedOut, topology.WriteFailed} {
		for _, seen := range []int{1, 3} {
			primary := server(1, probedAs(why), applied(fmt.Sprintf("0-1-%d", seen)), strong)
			primary.SlavePos = gtid.Position{}
			for _, a := range second {
				for _, b := range third {
					if n++; n%stride != 0 {
						continue
					}
					c := cluster(list(primary, a.server, b.server)...)
					p := policy()
					plan, err := PlanFailover(c, p, Request{Kind: operation.Failover})
					wrong := ""
					if err != nil {
						var no *operation.RefusedError
						if !errors.As(err, &no) || len(no.Refusals) == 0 {
							wrong = err.Error()
						} else {
							refused[no.Refusals[0].Code]++
							wrong = needless(a, b, no)
						}
					} else {
						plans++
						wrong = cmp.Or(wrongTarget(c, plan), loses(a, b, plan), badSteps(c, p, plan))
					}
					if wrong != "" {
						require.Fail(t, wrong, "primary %v, seen with %d:%s\n%s", why, seen, show(c), plan)
					}
				}
			}
		}
	}
	t.Logf("%d clusters of %d: %d plans; refused: %v", n/stride, n, plans, refused)
	require.Positive(t, plans)
}

// chosen returns the shape of the server that a plan promotes, and the other.
func chosen(a, b shape, name string) (to, other shape) {
	if a.server.Name == name {
		return a, b
	}
	return b, a
}

// loses says what a plan loses of what the other replica is known to have of the
// primary's, "" for nothing.
func loses(a, b shape, plan Plan) string {
	to, other := chosen(a, b, drainedServer(plan))
	already := takesOver(plan)
	switch {
	case (to.own && !already) || (other.own && plan.donor != ""):
		return "the target has a transaction of its own"
	case to.stopped && !already && to.has() > to.applied:
		return "the target throws its relay log away"
	case (other.source == 1 || (other.source > 1 && to.source == 1)) && other.has() > to.has():
		return fmt.Sprintf("%s has transaction %d, the target only %d", other.server.Name, other.has(), to.has())
	}
	return ""
}

// needless says why a refusal was not needed, "" if it was: a replica that is fit
// in every way and lacks nothing that is known anywhere must be promoted.
func needless(a, b shape, no *operation.RefusedError) string {
	fit := func(s, other shape) bool {
		return s.server.Up() && s.server.ReadOnly == topology.Yes && s.source == 1 && !s.own && !s.stopped &&
			other.has() <= s.has()
	}
	if fit(a, b) || fit(b, a) {
		return "refused without need: " + no.Error()
	}
	return ""
}
