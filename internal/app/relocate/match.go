package relocate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/topology"
)

// identity is the same on every server that logs a transaction. The transactions of a group commit can share an identity.
type identity struct {
	server uint32
	micros uint64
}

type transaction struct {
	identity
	// content is a checksum. Equal transactions differ in it if they are compressed, or logged in different formats.
	content uint32
	end     uint64
}

type fileFacts struct {
	// created is in microseconds, by the clock of the file's server.
	created uint64
	// rotated is false for the open file, and for one that ended with the server. A crash may have cut that file, and before the next
	// file the server may have run without log_bin or log_replica_updates.
	rotated bool
}

// readFile passes the whole transactions of a file to each, until that returns false.
type readFile func(file string, each func(transaction) bool) (fileFacts, error)

type binlog struct {
	name     string
	serverID uint64
	// files has the oldest first.
	files []string
	read  readFile
}

func (l binlog) purged() bool { return !strings.HasSuffix(l.files[0], ".000001") }

// window keeps the last transactions of a stream.
type window struct {
	size int
	kept []transaction
}

func (w *window) add(t transaction) bool {
	if len(w.kept) == 2*w.size {
		w.kept = w.kept[:copy(w.kept, w.kept[w.size:])]
	}
	w.kept = append(w.kept, t)
	return true
}

func last(list []transaction, n int) []transaction { return list[max(0, len(list)-n):] }

const (
	// replicateMore is the remedy for a defect that later transactions push out of the run.
	replicateMore = " Let %s replicate a few thousand more transactions from its present source and repeat the command, " +
		"or restore it from a backup."
	otherTarget = " Choose another server for --below."
)

// lastRun returns the last transactions of a replica: depth of them, or all that it has ever logged.
func lastRun(l binlog, depth int) (run []transaction, err error) {
	for i := len(l.files) - 1; i >= 0 && len(run) < depth; i-- {
		w := window{size: depth}
		facts, err := l.read(l.files[i], w.add)
		if err != nil {
			return nil, err
		}
		// An earlier restart needs no rule: what it has left out is missing from the run, which then fits nowhere.
		if len(run) == 0 && !facts.rotated && i < len(l.files)-1 {
			return nil, cmderr.Refusef("%s has logged nothing since its restart after %s, so its last transaction is not certain."+
				replicateMore, l.name, l.files[i], l.name)
		}
		run = last(slices.Concat(w.kept, run), depth)
	}
	switch {
	case slices.ContainsFunc(run, lacksTime):
		return nil, cmderr.Refusef("a recent transaction of %s has no commit time, as those from MySQL 5.7, so it cannot be recognized."+
			replicateMore, l.name, l.name)
	case len(run) < depth && l.purged():
		return nil, cmderr.Refusef("the binary log of %s is purged up to its last %d transactions, and a safe match needs %d."+
			replicateMore, l.name, len(run), depth, l.name)
	case len(run) == 0:
		return nil, cmderr.Refusef("%s has logged no transaction, so there is nothing to match."+replicateMore, l.name, l.name)
	}
	return run, nil
}

// errBehind marks the only refusal that waiting for the target can end.
var errBehind = errors.New("the target is behind")

// fit is a position in the target's log that has the run just before it.
type fit struct {
	at topology.LogPosition
	// tentative is true if the target may have yet to log an earlier transaction with the identity of the run's last one.
	tentative bool
}

// search compares a run with a log in one pass.
type search struct {
	replica, target binlog
	run             []transaction
	// oldest is the earliest commit time in the run. late is true if a purged file may have had the run too.
	oldest uint64
	late   bool
	// depth exceeds the distance by which parallel appliers can reorder commits.
	depth  int
	recent window
	// lacking counts the transactions of the run that the log has not shown.
	lacking map[identity]int
	first   transaction
	fits    int
	// ends counts the transactions with the identity of the run's last one.
	ends int

	// The following fields are about the first fit. before ends with the run, and after begins with the next transaction.
	at            topology.LogPosition
	before, after []transaction
	// restarted is a file at or after the fit that ended with the server, and own is true if the replica wrote a later transaction.
	restarted string
	own       bool
}

// match finds the only position in the target's log at which a replica with this run can continue.
func match(replica, target binlog, run []transaction, depth int) (fit, error) {
	s := search{replica: replica, target: target, run: run, depth: depth, recent: window{size: 2 * depth}, lacking: map[identity]int{}}
	s.oldest = run[0].micros
	for _, t := range run {
		s.lacking[t.identity]++
		s.oldest = min(s.oldest, t.micros)
	}
	start, err := s.firstFile()
	if err != nil {
		return fit{}, err
	}
	for i := start; i < len(target.files); i++ {
		file := target.files[i]
		facts, err := target.read(file, func(t transaction) bool { return s.add(file, t) })
		if err != nil {
			return fit{}, err
		}
		if i == 0 {
			s.late = target.purged() && facts.created >= s.oldest
		}
		if s.fits > 0 && !facts.rotated && i < len(target.files)-1 {
			s.restarted = file
		}
	}
	if s.fits == 0 {
		return fit{}, s.whyNone()
	}
	if err := s.doubt(); err != nil {
		return fit{}, err
	}
	return fit{s.at, len(s.after) < depth && last(s.before, 1)[0].content != last(run, 1)[0].content}, nil
}

// firstFile returns the newest file that begins before the run, by the clocks of both the target and the origin.
func (s *search) firstFile() (int, error) {
	for i := len(s.target.files) - 1; i > 0; i-- {
		var first transaction
		facts, err := s.target.read(s.target.files[i], func(t transaction) bool { first = t; return false })
		switch {
		case err != nil:
			return 0, err
		case first.micros == 0 || max(first.micros, facts.created) >= s.oldest:
		case len(s.run) < s.depth: // doubt also needs what precedes the run
			return i - 1, nil
		default:
			return i, nil
		}
	}
	return 0, nil
}

func lacksTime(t transaction) bool { return t.micros == 0 }

func sameIdentity(a, b transaction) bool { return a.identity == b.identity }

func (s *search) add(file string, t transaction) bool {
	if s.first.end == 0 {
		s.first = t
	}
	if s.lacking[t.identity] > 0 {
		s.lacking[t.identity]--
	}
	if s.fits > 0 {
		s.own = s.own || uint64(t.server) == s.replica.serverID
		if len(s.after) < s.depth {
			s.after = append(s.after, t)
		}
	}
	s.recent.add(t)
	if !sameIdentity(t, s.run[len(s.run)-1]) {
		return true
	}
	if s.ends++; slices.EqualFunc(last(s.recent.kept, len(s.run)), s.run, sameIdentity) {
		if s.fits++; s.fits == 1 {
			s.at, s.before = topology.LogPosition{File: file, Offset: t.end}, slices.Clone(last(s.recent.kept, len(s.run)+s.depth))
		}
	}
	return true
}

func (s *search) whyNone() error {
	replica, target := s.replica.name, s.target.name
	lacks := func(t transaction) bool { return s.lacking[t.identity] > 0 }
	switch {
	case slices.ContainsFunc(s.run, func(t transaction) bool { return lacks(t) && uint64(t.server) == s.replica.serverID }):
		return cmderr.Refusef("%s has written a transaction itself that %s lacks, so their data may differ. Compare the data."+
			replicateMore, replica, target, replica)
	case lacks(s.run[0]) && s.first.micros > s.run[0].micros:
		return cmderr.Refusef("the binary log of %s is purged or begins too late, so it lacks the last transactions of %s. "+
			"Choose another server for --below, or save what only %[2]s may have and restore it from a backup.", target, replica)
	case lacks(s.run[len(s.run)-1]):
		text := fmt.Sprintf("%s lacks the last transaction of %s, which may be its only copy. "+
			"Let %s catch up, or move %s below %s instead.", target, replica, target, target, replica)
		return cmderr.Mark(errBehind, text)
	}
	return cmderr.Refusef("%s and %s have logged different transactions or another order, so no position fits. "+
		"The cause is a local write, a statement that changed no row under binlog_format=STATEMENT (as pt-table-checksum sends), "+
		"or parallel appliers with MyISAM tables or without replica_preserve_commit_order. "+
		"Remove the cause."+replicateMore, replica, target, replica)
}

// doubt returns the reason to distrust a fit.
func (s *search) doubt() error {
	replica, target := s.replica.name, s.target.name
	switch {
	case s.fits > 1, s.repeats(), s.mayBeSwapped():
		return cmderr.Refusef("the last transactions of %s have the same commit times as others on %s, so the position is ambiguous."+
			replicateMore, replica, target, replica)
	case s.late:
		return cmderr.Refusef("the binary log of %s is purged beyond the time of the last transactions of %s, so a second position "+
			"cannot be ruled out."+otherTarget, target, replica)
	case s.restarted != "":
		return cmderr.Refusef("%s was restarted after %s, so its log may lack transactions that %s needs. "+
			"Let %[3]s replicate beyond that restart, or choose another server for --below.", target, s.restarted, replica)
	case slices.ContainsFunc(s.after, lacksTime): // a server that splits a transaction gives its second part no time
		return cmderr.Refusef("%s has a transaction without a commit time just after the position, which may be a part of the last "+
			"transaction of %s."+replicateMore, target, replica, replica)
	case s.own:
		return cmderr.Refusef("%s has further transactions with the server_id of %s, which would skip them. Give %s another server_id.",
			target, replica, replica)
	case s.tooShort():
		return cmderr.Refusef("%s has logged too few transactions (%d) to rule out a wrong position."+replicateMore,
			replica, len(s.run), replica)
	}
	return nil
}

// repeats reports whether the run may also end somewhere else, where a reordered commit hides the fit or the target has yet to arrive.
func (s *search) repeats() bool {
	end, near := s.run[len(s.run)-1], 0
	for _, t := range s.run {
		if sameIdentity(t, end) {
			near++
		}
	}
	if near == s.depth {
		return true
	}
	for i := 0; i < len(s.after) && sameIdentity(s.after[i], end); i++ {
		near++
	}
	return near != s.ends
}

// mayBeSwapped reports whether the target has an identity on both sides of the fit, and may have put the wrong transaction first.
func (s *search) mayBeSwapped() bool {
	follows := map[identity]bool{}
	for _, t := range s.after {
		follows[t.identity] = true
	}
	for i, theirs := range last(s.before, len(s.run)) {
		if follows[theirs.identity] && theirs.content != s.run[i].content {
			return true
		}
	}
	return false
}

// tooShort is about a replica that has logged less than a full run, which cannot show a commit that was moved across all of it.
// Both logs must then begin with the run, or the commit times must rise around the fit.
func (s *search) tooShort() bool {
	switch {
	case len(s.run) == s.depth:
		return false
	case sameIdentity(s.run[0], s.run[len(s.run)-1]): // it could be any part of a group commit
		return true
	case len(s.before) == len(s.run):
		return s.target.purged()
	}
	latest := map[uint32]uint64{}
	for _, t := range slices.Concat(s.before, s.after) {
		if t.micros < latest[t.server] {
			return true
		}
		latest[t.server] = t.micros
	}
	return false
}
