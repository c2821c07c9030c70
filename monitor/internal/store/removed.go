package store

import (
	"cmp"
	"maps"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// A mark is about a server's data, and neither removing nor adding the server changes that data. The rows of a removed
// server therefore stay, and its marks are also kept under its name and its address, either of which may return.

// removedMarks are the marks of a server that has left the list.
type removedMarks struct {
	Rebuild Rebuild `json:"rebuild,omitzero"`
	Suspect bool    `json:"suspect,omitempty"`
	// Has and Lacks name unlogged rows by which it differs from the primary.
	Has   string `json:"has,omitempty"`
	Lacks string `json:"lacks,omitempty"`
}

// TrackMember keeps the marks of a leaving server, and drops those of a name or an address that is in use again.
func (st *Store) TrackMember(server, address string, leaving bool) {
	var marks removedMarks
	if leaving {
		marks.Suspect = st.Suspect(server)
		if r := st.state.Rebuilds[server]; r.Phase != operation.Over {
			marks.Rebuild = r
		}
		marks.Has, marks.Lacks = st.unloggedDifference(server)
	}
	if st.removed[address] == marks && st.removed[server] == marks {
		return
	}
	removed := map[string]removedMarks{}
	maps.Copy(removed, st.removed)
	removed[address], removed[server] = marks, marks
	maps.DeleteFunc(removed, func(_ string, m removedMarks) bool { return m == removedMarks{} })
	st.removed = removed
	st.set(rowRemoved, removed)
}

// Readmit gives a server that is about to be added the marks that its name or its address had.
func (st *Store) Readmit(server, address string) {
	former := cmp.Or(st.removed[address], st.removed[server])
	st.restoreDifference(server, former.Has, former.Lacks)
	if former.Suspect {
		st.SetSuspect(server, true)
	}
	r := former.Rebuild
	if r.Phase == operation.Over {
		r = st.state.Rebuilds[server]
	}
	if r.Phase == operation.Over {
		return
	}
	// Anything may have happened to the server meanwhile, so the earlier operation cannot be continued.
	if r.Resumable() {
		r.Flashback.Stage, r.Flashback.Problem = operation.StageFailed, "the server was removed before it had ended"
	}
	r.Phase, r.Position, r.Readded = operation.Replacing, "", true
	st.SetRebuild(server, r)
}

// ReviewReadded ends the mark of a readded server whose data has been replaced since its flashback, and reports
// whether the server's table has yet to be read for that.
//
// A flashback writes its first mark to the server's own table, and nothing is written there while the mark lasts.
// The other servers, and backups of them, have a later version of that row or none.
func (st *Store) ReviewReadded(server string) (unread bool) {
	r := st.state.Rebuilds[server]
	if !r.Readded || r.Flashback.File == "" {
		return false
	}
	rows, read := st.copies[server]
	if !read || st.copiesAt <= st.RebuildRecordedAt(server) {
		return true
	}
	for name, own := range rows {
		same := false
		if strings.HasPrefix(name, rowRebuild) {
			err := decode(own, func(v Rebuild) {
				same = v.Flashback.Stage == operation.StageUndoing && v.Flashback.File == r.Flashback.File
			})
			same = same || err != nil
		}
		if same {
			return false
		}
	}
	st.env.Log.Warn().Str("event", "rebuild_released").Str("server", server).Str("id", r.Operation).
		Msg("the server was added again with other data than after its failed flashback, and needs no rebuild")
	st.EndRebuild(server)
	return false
}
