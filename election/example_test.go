package election_test

import (
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
)

// Step only decides; the caller probes the servers and takes the locks. Package election/leader does both.
func ExampleStep() {
	timing, err := locks.Derive(locks.Settings{Interval: 2 * time.Second, Timeout: 3 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	cfg, rng := election.Config{Mode: election.MajorityOfAll, Timing: timing}, rand.New(rand.NewPCG(1, 1))
	var state election.State
	observe := func(now time.Duration, states ...locks.State) {
		o := election.Observation{Now: now}
		for i, s := range states {
			row := locks.Row{Session: 1, Answered: s != locks.Unknown, SentAt: now, DoneAt: now, ServerLock: locks.Lock{State: s}}
			o.Servers = append(o.Servers, election.Server{Name: fmt.Sprint("db", i+1), Votes: 1, Row: row})
		}
		var d election.Decision
		state, d = election.Step(cfg, state, o, rng)
		fmt.Printf("%v: %v, take %v, release %v\n", now, d.Role, d.Take, d.Release)
	}
	observe(1*time.Second, locks.Free, locks.Free, locks.Free)
	observe(2*time.Second, locks.Self, locks.Self, locks.Self)
	observe(12*time.Second, locks.Self, locks.Self, locks.Unknown)
	observe(14*time.Second, locks.Self, locks.Unknown, locks.Unknown)
	// Output:
	// 1s: secondary, take [db1 db2 db3], release false
	// 2s: settling, take [], release false
	// 12s: primary, take [], release false
	// 14s: secondary, take [], release true
}
