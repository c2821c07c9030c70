package repair

import (
	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// maxAdopted bounds the commits of one call.
const maxAdopted = 1000

// adoptHarmlessErrant commits an empty transaction on a MySQL primary for each errant transaction that changed no data.
// The replica that wrote it can then be promoted again, and no other replica will ask for it after it has been purged.
// MariaDB has no such repair: its primary uses the same sequence numbers, so equal GTIDs would stand for different histories.
var adoptHarmlessErrant = &Rule{Name: "adopt_harmless_errant", Plan: func(in *Input) []Fix {
	p, _ := in.livePrimary()
	if in.HarmlessErrant.IsEmpty() || !in.Serving() && !awaitsReopening(in) || !in.adoptsErrant(p) {
		return nil
	}
	missing := in.HarmlessErrant.Subtract(p.BinlogState.Set()).Subtract(p.Committing)
	var statements []string
	for _, source := range missing.Sources() {
		for _, interval := range missing.Intervals(source) {
			for n := interval.First; n <= interval.Last && len(statements) < 2*maxAdopted; n++ {
				one, _ := gtid.NewSet(source, gtid.Interval{First: n, Last: n}) // it is part of a valid set
				statements = append(statements, "SET GTID_NEXT='"+one.String()+"'", "COMMIT")
			}
		}
	}
	if len(statements) == 0 {
		return nil
	}
	call := in.call(p, append(statements, "SET GTID_NEXT='AUTOMATIC'")...)
	call.Aside, call.Patience = true, in.Timing.Interval/4 // each commit waits for an acknowledgement
	return []Fix{{Call: call, Retry: in.Timing.Timeout, RetryFailed: in.Timing.Settle, Log: Log{
		Event: "errant_adopted", Message: "errant transactions that changed no data were recorded on the primary as empty ones",
		Fields: func(e *zerolog.Event) { e.Stringer("gtids", missing) },
	}}}
}}

// awaitsReopening reports whether the recorded primary is read-only after a restart. It stays so while a replica has a
// transaction that it lacks, as when all hosts were upgraded at once. MySQL commits empty transactions even then.
func awaitsReopening(in *Input) bool {
	p, _ := readOnlyPrimary(in)
	return p != nil && p.Name == in.State.Primary && keptWritable(in) && !in.WritesStoppedByHand()
}

func (in *Input) adoptsErrant(primary *topology.Server) bool {
	// Some commit of a busy primary is always waiting.
	advances := in.Previous != nil && !in.Previous[in.Index(primary.Name)].BinlogPos.Equal(primary.BinlogPos)
	return in.rejoins() && !in.busy() && (advances || !in.CommitsWaiting) && !primary.Maintenance
}
