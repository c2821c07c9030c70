package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
)

// groupSize is the number of lists in a group. A transaction stays within one group, which keeps each search short.
const groupSize = 4

type kind string

const (
	write       kind = "write"
	primaryRead kind = "primary"
	replicaRead kind = "replica"
	sessionRead kind = "session" // a replica read that must see its client's writes
	finalRead   kind = "final"
)

type outcome string

const (
	confirmed outcome = "confirmed"
	failed    outcome = "failed"
	unknown   outcome = "unknown"
)

// step appends a number to a list. If Append is 0, it reads the list.
type step struct {
	List, Append int
	Read         []int
}

// transaction is an entry of the history. Unless it is a write, it reads all lists of its group, in order, from one snapshot.
type transaction struct {
	Client       string
	Kind         kind
	Outcome      outcome
	Group        int
	Call, Return time.Time
	// MaxAge is how stale a read from a replica may be; 0 means no limit. A read from the primary is never stale.
	MaxAge time.Duration
	Steps  []step
	Error  string
}

func (t transaction) String() string {
	return fmt.Sprintf("%s +%v %q %s %s in group %d %q %v", t.Call.Format("15:04:05.000"), t.Return.Sub(t.Call).Round(time.Millisecond),
		t.Client, t.Kind, t.Outcome, t.Group, t.Error, t.Steps)
}

func (t transaction) validate() error {
	switch {
	case !slices.Contains([]kind{write, primaryRead, replicaRead, sessionRead, finalRead}, t.Kind):
		return fmt.Errorf("has the unknown kind %q", t.Kind)
	case !slices.Contains([]outcome{confirmed, failed, unknown}, t.Outcome):
		return fmt.Errorf("has the unknown outcome %q", t.Outcome)
	case t.Return.Before(t.Call):
		return errors.New("returns before its call")
	case t.Kind != write && len(t.Steps) != groupSize:
		return errors.New("does not read its whole group")
	}
	for i, s := range t.Steps {
		if s.List < 0 || s.List >= groupSize || t.Kind != write && (s.List != i || s.Append != 0) {
			return fmt.Errorf("has the invalid step %v", s)
		}
	}
	return nil
}

// group is the history of some lists.
type group struct {
	transactions []transaction
	final        transaction
}

func readHistory(in io.Reader) ([]group, error) {
	decoder := json.NewDecoder(in)
	decoder.DisallowUnknownFields() // the life test has its own copy of the types
	var all []transaction
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	if decoder.More() {
		return nil, errors.New("text follows the list of transactions")
	}
	if !slices.ContainsFunc(all, func(t transaction) bool { return t.Kind == write && t.Outcome == confirmed }) {
		return nil, errors.New("no write was confirmed")
	}
	byGroup := map[int][]transaction{}
	for i, t := range all {
		if err := t.validate(); err != nil {
			return nil, fmt.Errorf("transaction %d %w", i+1, err)
		}
		byGroup[t.Group] = append(byGroup[t.Group], t)
	}
	var groups []group
	for _, number := range slices.Sorted(maps.Keys(byGroup)) {
		transactions := byGroup[number]
		last := transactions[len(transactions)-1]
		if last.Kind != finalRead || last.Outcome != confirmed {
			return nil, fmt.Errorf("group %d does not end with a final read", number)
		}
		groups = append(groups, group{transactions, last})
	}
	return groups, nil
}
