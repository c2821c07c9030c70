package monitor

import (
	"cmp"
	"slices"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

var roleSentences = map[election.Role]string{
	election.Secondary: "this monitor is a secondary monitor, which runs no operations",
	election.Settling:  "this monitor holds the majority of the server locks, and waits until no former primary monitor can still act",
	election.Primary:   "this monitor is the primary monitor now",
}

// labelPhrases complete "the server is".
var labelPhrases = map[string]string{
	topology.LabelPrimary:       "the published primary",
	topology.LabelReplica:       "replicating",
	topology.LabelRelay:         "the source of other replicas",
	topology.LabelWitness:       "a witness",
	topology.LabelRunning:       "running",
	topology.LabelDown:          "unreachable",
	topology.LabelMaintenance:   "in maintenance",
	topology.LabelDrained:       "drained",
	topology.LabelAuthError:     "rejecting the monitor's login",
	topology.LabelReadOnly:      "read-only",
	topology.LabelLagging:       "lagging",
	topology.LabelLowDisk:       "low on disk space",
	topology.LabelRebuilding:    "being rebuilt",
	topology.LabelBackup:        "being backed up",
	topology.LabelLongStatement: "applying a long statement",
}

// serverSentence says how the labels of a server have changed.
func serverSentence(s *ServerView, was []string) string {
	gained, lost := human.List(phrasesOf(s.State, was), "and"), human.List(phrasesOf(was, s.State), "or")
	text := s.Name + " is "
	switch running := slices.Contains(s.State, topology.LabelRunning); {
	case len(was) == 0:
		text += gained
	case gained == "":
		text += "no longer " + lost
	case lost == "" || running != slices.Contains(was, topology.LabelRunning): // the lost labels go without saying
		text += "now " + gained
	default:
		text += "now " + gained + ", and no longer " + lost
	}
	return human.Explained(text, s.Detail)
}

func phrasesOf(labels, except []string) (phrases []string) {
	for _, label := range labels {
		if !slices.Contains(except, label) {
			phrases = append(phrases, cmp.Or(labelPhrases[label], label))
		}
	}
	return phrases
}

func noPrimarySentence(v *View) string {
	if v.Drain != nil {
		return human.Explained("writes pause for a switchover", v.Reason)
	}
	return human.Explained("this monitor has no server to send writes to", v.Reason)
}
