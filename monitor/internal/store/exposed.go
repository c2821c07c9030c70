package store

import (
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// exposure is FlashbackMark.Exposed of one flashback.
type exposure struct {
	Server string `json:"server"`
	Text   string `json:"text"`
}

// maxExposures keeps the row within its column. The history has the older ones.
const maxExposures = 10

// ExposedRow has the flashbacks whose transactions may live on outside the cluster, until an operator acknowledges them.
type ExposedRow struct{ single[[]exposure] }

func (r *ExposedRow) add(server, text string) {
	all := append(slices.Clone(r.value), exposure{server, text})
	r.set(all[max(len(all)-maxExposures, 0):])
}

// Acknowledge ends the faults, and returns their texts.
func (r *ExposedRow) Acknowledge() (texts []string) {
	for _, e := range r.value {
		texts = append(texts, e.Text)
	}
	if len(texts) > 0 {
		r.set(nil)
	}
	return texts
}

func (r *ExposedRow) faults() (out []snapshot.Fault) {
	for _, e := range r.value {
		out = append(out, snapshot.Fault{Code: "undone_elsewhere", Server: e.Server, Text: e.Text,
			Remedy: "check whether they have these GTIDs and repair them " +
				"(docs/operate/healing.md#other-readers-of-the-binary-log), " +
				"then run lockstepctl ack"})
	}
	return out
}
