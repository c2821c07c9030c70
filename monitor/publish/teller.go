package publish

import (
	"errors"
	"regexp"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// ownPort is this side's port in an error of a connection.
var ownPort = regexp.MustCompile(`:\d+->`)

// lasting is the text of an error without what differs from one attempt to the next.
func lasting(err error) string { return ownPort.ReplaceAllString(err.Error(), "->") }

// teller counts what becomes of a store, and logs its changes.
type teller struct {
	store    string
	log      zerolog.Logger
	counters *Counters
	failing  string
}

func tellerOf(store string, log zerolog.Logger, counters *Counters) teller {
	return teller{store: store, log: log.With().Str("store", store).Logger(), counters: counters}
}

func (t *teller) count(cluster, outcome string) {
	t.counters.stores.WithLabelValues(t.store, cluster, outcome).Inc()
}

func (t *teller) failed(cluster string, err error) {
	outcome := "failed"
	if errors.Is(err, errConflict) {
		outcome = "conflict"
	}
	t.count(cluster, outcome)
	if text := lasting(err); text != t.failing {
		t.log.Error().Str("event", "registry_failed").Str("cluster", cluster).AnErr("error", redact.Error(err)).Msg("the primary cannot be " +
			"published; retrying")
		t.failing = text
	}
}

func (t *teller) worked(cluster string) {
	if t.failing != "" {
		t.log.Info().Str("event", "registry_back").Str("cluster", cluster).Msg("the primary can be published again")
	}
	t.failing = ""
}
