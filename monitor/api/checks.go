package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/base/throttle"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// question is what a load balancer asks about one server.
type question struct {
	server string
	// lag is the most that a replica may be behind; negative for any.
	lag time.Duration
	// orphans lets a replica be read while no primary is offered.
	orphans bool
	// drained takes a drained replica for one that may be used.
	drained bool
}

// verdict is the answer to a question.
type verdict struct {
	OK      bool   `json:"ok"`
	Cluster string `json:"cluster"`
	Server  string `json:"server,omitempty"`
	// Reason names servers, but no address, account or error of theirs.
	Reason string `json:"reason"`
	// state is what takes a server out of use by a person's word: LabelMaintenance,
	// LabelDrained or "".
	state string
}

// check is one kind of question. It is asked of a view that is live: the monitor
// has looked at the servers not long ago.
type check struct {
	// alone is true where the question makes sense without a server.
	alone bool
	// parametersNeedServer is true where lag and without_primary would otherwise seem to apply.
	parametersNeedServer bool
	ask                  func(v monitor.View, s *monitor.ServerView, q question) (bool, string)
}

var (
	checkPrimary   = check{alone: true, ask: isPrimary}
	checkReadWrite = check{ask: isPrimary}
	checkReplica   = check{ask: isReplica}
	checkReadOnly  = check{alone: true, parametersNeedServer: true, ask: isReadable}
	checkHealth    = check{alone: true, ask: isHealthy}
	checkThrottle  = check{alone: true, ask: hasRoom}
)

func isPrimary(v monitor.View, s *monitor.ServerView, _ question) (bool, string) {
	switch service := v.Service(); {
	case v.Primary == nil:
		return false, "no primary is available"
	case !service.Offered:
		return false, "all requests for " + v.Primary.Name + " are held: " + service.Reason
	case s == nil:
		return true, v.Primary.Name + " is the primary"
	case s.Name != v.Primary.Name:
		return false, fmt.Sprintf("%s is not the primary: %s is", s.Name, v.Primary.Name)
	}
	return true, s.Name + " is the primary"
}

// isReadable answers for the read port if the question names no server.
func isReadable(v monitor.View, s *monitor.ServerView, q question) (bool, string) {
	if s == nil {
		return servesReadPort(v)
	}
	if ok, why := isPrimary(v, s, q); ok && !problemsOf(v, s).Has(replica.Offline) {
		return true, why
	}
	return isReplica(v, s, q)
}

func servesReadPort(v monitor.View) (bool, string) {
	switch i := slices.IndexFunc(v.Service().Reads, replica.Reads.Admits); {
	case !slices.ContainsFunc(v.Ports, func(p monitor.PortView) bool { return p.Port == "read" }):
		return false, "this daemon has no read port: set read_listen, or specify the server, as in /read-only?server=NAME"
	case i < 0:
		return false, "no server may be read"
	default:
		return true, v.Servers[i].Name + " may be read"
	}
}

func isReplica(v monitor.View, s *monitor.ServerView, q question) (bool, string) {
	// The question has its own limit for lag.
	switch p := problemsOf(v, s); {
	case slices.Contains(s.State, topology.LabelWitness):
		return false, s.Name + " is a witness"
	case p.Has(replica.Maintenance):
		return false, s.Name + " is in maintenance"
	case p.Has(replica.Drained) && !q.drained:
		return false, s.Name + " is drained"
	case p.Has(replica.Stale):
		return false, s.Name + " has not answered recently"
	case p.Has(replica.Rebuilding):
		return false, s.Name + " is being rebuilt"
	case p.Has(replica.Offline):
		return false, s.Name + " is in offline_mode"
	case p.Has(replica.NotReplicating):
		return false, s.Name + " is not a replica"
	case !q.orphans && !v.Service().Offered:
		return false, "no primary is available"
	case q.lag >= 0 && (s.LagMS == nil || replica.LagUnknown(s.LagAtLeast, s.LagSource)):
		return false, "the lag of " + s.Name + " is not known"
	case q.lag >= 0 && *s.LagMS > q.lag.Milliseconds():
		return false, fmt.Sprintf("%s is %v behind", s.Name, time.Duration(*s.LagMS)*time.Millisecond)
	}
	return true, s.Name + " is a replica"
}

func isHealthy(v monitor.View, s *monitor.ServerView, _ question) (bool, string) {
	switch {
	case s == nil:
		return true, "the monitor is probing the servers"
	case problemsOf(v, s).Has(replica.Stale) || !slices.Contains(s.State, topology.LabelRunning):
		return false, s.Name + " has not answered recently"
	case slices.Contains(s.State, topology.LabelWitness): // a load balancer must not send clients there
		return false, s.Name + " is a witness"
	case slices.Contains(s.State, topology.LabelMaintenance):
		return false, s.Name + " is in maintenance"
	case slices.Contains(s.State, topology.LabelRebuilding):
		return false, s.Name + " is being rebuilt"
	case slices.Contains(s.State, topology.LabelOffline):
		return false, s.Name + " is in offline_mode"
	}
	return true, s.Name + " answers"
}

// hasRoom reports whether work that can wait may write now.
func hasRoom(v monitor.View, s *monitor.ServerView, q question) (bool, string) {
	b := v.Backlog
	switch ok, why := isPrimary(v, s, q); {
	case !ok:
		return false, why
	case b.LimitMS == 0:
		return true, "max_catch_up is not set"
	case b.Server == "":
		return true, "no possible successor is applying transactions"
	}
	return !throttle.Signal(b).Behind(), fmt.Sprintf("%s needs %v to catch up, and max_catch_up is %v",
		b.Server, time.Duration(b.CatchUpMS)*time.Millisecond, time.Duration(b.LimitMS)*time.Millisecond)
}

func problemsOf(v monitor.View, s *monitor.ServerView) replica.Problems {
	return replica.Check(s.State, s.ProbeAgeMS, v.Monitor.Timing.LeaseMS).ForReaders(s.LastResort)
}

// decide answers a question about a cluster; known is false for an unknown server.
func (c check) decide(m source, q question) (out verdict, known bool) {
	v := m.View()
	out = verdict{Cluster: v.Cluster, Server: q.server}
	var s *monitor.ServerView
	if q.server != "" {
		i := slices.IndexFunc(v.Servers, func(s monitor.ServerView) bool { return s.Name == q.server })
		if i < 0 {
			out.Reason = fmt.Sprintf("no server %q in cluster %s", q.server, v.Cluster)
			return out, false
		}
		s = &v.Servers[i]
		switch p := replica.FromLabels(s.State); {
		case p.Has(replica.Maintenance):
			out.state = topology.LabelMaintenance
		case p.Has(replica.Drained):
			out.state = topology.LabelDrained
		}
	}
	if !m.Live() {
		out.Reason = "the monitor has not probed the servers for too long"
		return out, true
	}
	out.OK, out.Reason = c.ask(v, s, q)
	return out, true
}

// check answers a load balancer: 200 for yes, 503 for no, 404 for a server or
// cluster that is not known, 400 for a question that cannot be understood.
func (a *api) check(c check) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, cluster, err := readQuestion(r, c)
		if err != nil {
			problem(w, http.StatusBadRequest, err.Error())
			return
		}
		m, status, text := a.only(cluster, q.server)
		if m == nil {
			problem(w, status, text)
			return
		}
		v, known := c.decide(m, q)
		switch {
		case !known:
			problem(w, http.StatusNotFound, v.Reason)
		case v.OK:
			answer(w, http.StatusOK, v)
		default:
			answer(w, http.StatusServiceUnavailable, v)
		}
	}
}

// only returns the named cluster, or for no name the only one, or the only one with a server of that
// name: a question that was answered must not fail because another cluster was added.
func (a *api) only(name, server string) (source, int, string) {
	if name != "" {
		if m := a.named(name); m != nil {
			return m, 0, ""
		}
		return nil, http.StatusNotFound, fmt.Sprintf("no cluster %q here", name)
	}
	list := a.list()
	if server != "" && len(list) > 1 {
		has := func(m source) bool {
			return slices.ContainsFunc(m.View().Servers, func(s monitor.ServerView) bool { return s.Name == server })
		}
		if with := slices.DeleteFunc(slices.Clone(list), func(m source) bool { return !has(m) }); len(with) == 1 {
			list = with
		}
	}
	if len(list) == 1 {
		return list[0], 0, ""
	}
	return nil, http.StatusBadRequest, fmt.Sprintf("specify the cluster, as in cluster=NAME: there are %d", len(list))
}

func readQuestion(r *http.Request, c check) (q question, cluster string, err error) {
	q.lag = -1
	values := r.URL.Query()
	for key, given := range values {
		if len(given) != 1 {
			return q, "", fmt.Errorf("%s is given %d times: give it once", key, len(given))
		}
		v := given[0]
		switch key {
		case "cluster":
			cluster = v
		case "server":
			q.server = v
		case "lag":
			if q.lag, err = time.ParseDuration(v); err != nil || q.lag < 0 {
				return q, "", fmt.Errorf("lag=%q is not a duration: write it like lag=5s", v)
			}
		case "without_primary":
			if v != "yes" && v != "no" {
				return q, "", fmt.Errorf("without_primary=%q: it must be yes or no", v)
			}
			q.orphans = v == "yes"
		default:
			return q, "", fmt.Errorf("%q is unknown: use cluster, server, lag and without_primary", key)
		}
	}
	aboutServer := values.Has("server") || c.parametersNeedServer && (values.Has("lag") || values.Has("without_primary"))
	if q.server == "" && (!c.alone || aboutServer) {
		return q, "", fmt.Errorf("specify the server, as in %s?server=NAME", strings.TrimSpace(r.URL.Path))
	}
	return q, cluster, nil
}
