package locks_test

import (
	"fmt"
	"log"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
)

// A lease always ends before a new majority may act.
func ExampleDerive() {
	t, err := locks.Derive(locks.Settings{Interval: 2 * time.Second, Timeout: 3 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("lease:", t.Lease)
	fmt.Println("abandoned locks expire after:", t.WaitTimeout)
	fmt.Println("a new majority waits:", t.Settle)
	// Output:
	// lease: 7.919s
	// abandoned locks expire after: 8s
	// a new majority waits: 10s
}

// A lease counts from when the query was sent, however late the answer arrives.
func ExampleTenure() {
	const lease = 8 * time.Second
	tenure := locks.Tenure{}.Extend(locks.Row{
		Session: 7, Answered: true, ServerLock: locks.Lock{State: locks.Self}, SentAt: 10 * time.Second, DoneAt: 12 * time.Second,
	})
	fmt.Println(tenure.Held(17*time.Second, lease), tenure.Held(18*time.Second, lease))
	// Output: true false
}
