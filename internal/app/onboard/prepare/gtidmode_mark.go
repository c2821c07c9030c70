package prepare

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"uuid"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// markPrefix begins the UUID of every mark, so that a later run recognizes it. It spells "lockstep" in ASCII.
const markPrefix = "6c6f636b-7374-6570-"

// markAnonymous adds a GTID, the mark, to gtid_purged on all members. It stands for their transactions without GTIDs, which
// auto-positioning skips silently. MySQL then refuses a replica that has missed them, because that replica lacks the mark.
//
// It is planned when every member has applied those transactions, and before the primary has gtid_mode = ON. No replica can
// use auto-positioning until then, so none is refused while it waits for its mark. Sources come first, so no replica looks
// errant. Every run adds a new mark, because a server that was left behind can have those of earlier changes. It also passes
// on the marks of interrupted runs.
func (p *planner) markAnonymous() {
	autoPositions := slices.ContainsFunc(p.replicas(), func(s *Facts) bool {
		_, r := p.link(s)
		return r.UsesGTID
	})
	newAndEmpty := len(p.members) == 1 && p.primary.Contents.empty() // its mark would be errant in the cluster that it joins
	if p.primary.GTIDMode == "ON" || autoPositions || newAndEmpty {
		return
	}
	const purpose = "refuse replicas that lack the transactions without GTIDs"
	var earlier gtid.Set // a replica has more than the primary if the primary was moved after an interrupted run
	for _, s := range p.members {
		earlier = earlier.Union(marksIn(s.Purged))
	}
	p.step(p.primary, purpose, []Action{addNewMark(earlier)})
	for _, s := range slices.Backward(p.replicas()) {
		p.step(s, purpose, []Action{copyMarks(p.primary)})
	}
}

// checkMarks refuses a new server that could never replicate. A returning server must become a member, so that it can be rebuilt.
func checkMarks(n Newcomer, primary inspect.Server) error {
	lacked := marksIn(primary.Purged).Subtract(n.BinlogState.Set())
	if lacked.IsEmpty() || n.Empty || n.Returning {
		return nil
	}
	return fmt.Errorf("%s lacks %s, which stands for the transactions from before gtid_mode was turned on, so it may lack rows; "+
		"restore a newer backup there, or add it as an empty server, which gets a copy", n.Name, lacked)
}

func marksIn(set gtid.Set) (marks gtid.Set) {
	for _, source := range set.Sources() {
		if strings.HasPrefix(source.UUID.String(), markPrefix) {
			marks = marks.Union(set.ForUUID(source.UUID))
		}
	}
	return marks
}

func addNewMark(earlier gtid.Set) Action {
	return Action{"-- add a new GTID to gtid_purged", func(ctx context.Context, s *session) error {
		mark, err := gtid.ParseSet(markPrefix + uuid.NewV4().String()[len(markPrefix):] + ":1")
		if err != nil {
			return err
		}
		return s.addPurged(ctx, earlier.Union(mark))
	}}
}

func copyMarks(primary *Facts) Action {
	return Action{"-- add the same GTID to gtid_purged as on " + primary.Name, func(ctx context.Context, s *session) error {
		row, err := s.cluster.ask(ctx, primary, "SELECT @@global.gtid_purged AS gtids")
		if err != nil {
			return err
		}
		purged, err := gtid.ParseSet(row.String("gtids"))
		if err != nil {
			return err
		}
		return s.addPurged(ctx, marksIn(purged))
	}}
}

// addPurged leaves out the GTIDs that the server has, because MySQL would reject the statement for them.
func (s *session) addPurged(ctx context.Context, set gtid.Set) error {
	row, err := s.row(ctx, "SELECT GTID_SUBTRACT("+sqlquote.OneLine(set.String())+", @@global.gtid_executed) AS lacked")
	if err != nil || row.String("lacked") == "" {
		return err
	}
	return statement("SET GLOBAL gtid_purged="+sqlquote.OneLine("+"+row.String("lacked"))).run(ctx, s)
}
