package reconcile

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// Task is a kind of duty. The values are stored.
type Task string

// Tasks of the new primary.
const (
	EnableEvents    Task = "enable_events"
	RunPromotionSQL Task = "promotion_sql"
	ResumeFeeds     Task = "resume_feeds"
)

// Tasks of the other servers. Each server has one at most.
const (
	// Follow moves a replica of the former primary to the new one.
	Follow Task = "follow"
	// Demote releases the former primary of a switchover and makes it a replica. Release only does the former.
	Demote  Task = "demote"
	Release Task = "release"
	// Join gives a source to a server whose history has been reset.
	Join Task = "join"
	// Enlist makes a replica of the new primary acknowledge commits.
	Enlist Task = "enlist"
	// Confirm waits until a repointed server is seen to replicate.
	Confirm Task = "confirm"
	// Hold stops the IO thread of a replica that cannot follow yet, and Detach removes its channel.
	Hold   Task = "hold"
	Detach Task = "detach"
)

// Duty is one thing that a server needs after a promotion. Its fields hold the decisions that a planner can only make
// before the promotion.
type Duty struct {
	Server string `json:"server"`
	Task   Task   `json:"task"`
	// Channel is the name of the server's channel to the primary.
	Channel string `json:"channel,omitempty"`
	// SemiSync is true if a replica starts to acknowledge commits, or if the primary first waits for such a replica.
	SemiSync bool `json:"semi_sync,omitempty"`
	// PrimarySide is true if the former primary had that side of semi-sync on.
	PrimarySide bool `json:"primary_side,omitempty"`
	// Rewind is true if the replica may resume from the last transaction that it has logged.
	Rewind bool `json:"rewind,omitempty"`
	// Compare is true if a MySQL replica may have errant transactions, and Restart if its applier has to be restarted too.
	Compare bool `json:"compare,omitempty"`
	Restart bool `json:"restart,omitempty"`
	// ReceiveOnly is true if an operator or a backup has stopped the replica's SQL thread, which stays stopped.
	ReceiveOnly bool `json:"receive_only,omitempty"`
	// Kept is what a replica keeps of its login in a failover.
	Kept statetable.Kept `json:"kept,omitzero"`
	// HasPassword is true if a switchover first tries the password that the replica's channel has. It is not part of Kept,
	// because a monitor that does not know this field would not send the password after a refusal.
	HasPassword bool `json:"has_password,omitempty"`
	// Demoted is true for the former primary of a switchover and for a server that was reset: demotion_sql_file runs there.
	Demoted bool `json:"demoted,omitempty"`
	// Retire are the external channels of a replica that stay stopped, because the new primary relays their transactions.
	Retire []string `json:"retire,omitempty"`
	// The external channels of the new primary: Reconnect restarts the IO thread, Resume starts the applier, and Start both.
	Reconnect []string `json:"reconnect,omitempty"`
	Resume    []string `json:"resume,omitempty"`
	Start     []string `json:"start,omitempty"`
}

// OfPrimary reports whether the duty is one of the new primary.
func (d Duty) OfPrimary() bool {
	return d.Task == EnableEvents || d.Task == RunPromotionSQL || d.Task == ResumeFeeds
}

// Same reports whether two duties are the same one, perhaps after Next has changed the task.
func (d Duty) Same(other Duty) bool {
	return d.Server == other.Server && (!d.OfPrimary() || d.Task == other.Task)
}

// Next returns the duties to carry out, each reduced to what its server still needs. storedAt is when the intent was stored.
func Next(in Intent, storedAt time.Duration, servers []topology.Server, g topology.Graph) (due []Duty) {
	index := func(name string) int {
		return slices.IndexFunc(servers, func(s topology.Server) bool { return s.Name == name })
	}
	c := cluster{servers: servers, graph: g, from: index(in.From), to: index(in.To), lossy: in.Lossy}
	for _, d := range in.Duties {
		i := index(d.Server)
		if i < 0 || c.to < 0 || !evidence.BootOf(&servers[i]).Known() {
			continue
		}
		if !d.OfPrimary() {
			channel := Channel(&servers[i], d.Channel)
			d.ReceiveOnly = d.ReceiveOnly && channel != nil && channel.SQL == "No"
			restarted := evidence.BootOf(&servers[i]).StartedAfterRecord(storedAt)
			d.Task, d.Rewind = c.taskOf(d, i, restarted), d.Rewind && !restarted // a restored server has other positions
		}
		if d.Task != "" {
			due = append(due, d)
		}
	}
	return due
}

// cluster is the observation that Next decides on. from is negative if the former primary is not a member.
type cluster struct {
	servers  []topology.Server
	graph    topology.Graph
	from, to int
	lossy    bool
}

// link is the channel of server i to a source, or nil.
func (c cluster) link(i, source int) *topology.Replication {
	if source < 0 {
		return nil
	}
	return topology.LinkTo(c.servers, c.graph, source, i)
}

// taskOf returns what replica i still needs of its duty. It is "" if the server is left to an operator or to a rejoin.
func (c cluster) taskOf(d Duty, i int, restarted bool) Task {
	s, old, current := &c.servers[i], c.link(i, c.from), c.link(i, c.to)
	switch d.Task {
	case Hold, Detach:
		return when(old != nil, d.Task)
	case Enlist, Confirm:
		return when(current != nil, d.Task)
	case Follow, Demote, Join:
	default:
		return when(d.Task == Release, Release) // a task of a newer release is skipped
	}
	switch {
	case current != nil && (!halted(current) || d.ReceiveOnly && current.IO != "No"):
		return Confirm
	case s.Rebuilding != "":
		return ""
	case d.Task == Join:
		return when(s.BinlogState.IsEmpty() && (current != nil || len(s.Replication) == 0), Join)
	case d.Task == Demote:
		otherSource := current == nil && Channel(s, d.Channel) != nil
		if restarted || otherSource || s.ReadOnly != topology.Yes || c.ahead(s, s.ServerID) {
			return Release
		}
		return Demote
	case s.Maintenance:
		return ""
	case old != nil && c.ahead(s, cmp.Or(old.SourceServerID, c.servers[c.from].ServerID)):
		return Hold
	}
	return when(old != nil || current != nil, Follow)
}

func when(applies bool, t Task) Task {
	if applies {
		return t
	}
	return ""
}

// ahead reports whether a MariaDB server has applied a transaction of the former primary that the new primary lacks.
// The former primary can commit again while no monitor leads, and MariaDB may accept such a replica without an error.
func (c cluster) ahead(s *topology.Server, writer uint64) bool {
	to := &c.servers[c.to]
	for id := range s.CurrentPos.All() {
		applied, _ := to.SlavePos.Get(id.Domain)
		if !c.lossy && uint64(id.Server) == writer && id.Seq > applied.Seq && !to.BinlogState.Contains(id) {
			return true
		}
	}
	return false
}

// Channel returns a channel of a server by its name, or nil.
func Channel(s *topology.Server, name string) *topology.Replication {
	if k := slices.IndexFunc(s.Replication, func(r topology.Replication) bool { return r.Name == name }); k >= 0 {
		return &s.Replication[k]
	}
	return nil
}
