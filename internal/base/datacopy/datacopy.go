// Package datacopy replaces the data of one server with that of another, over SQL connections alone: with a Dump on
// MariaDB, and with a Clone on MySQL. Both check first what can be checked while the target has its old data.
// The caller decides whether that data may be deleted, and keeps the target out of service.
package datacopy

import (
	"errors"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// Server is one side of a copy.
type Server struct {
	Name string
	// Config has the address, the account and the TLS settings.
	Config *mysql.Config
	// PeerAddress is where the target of a clone reaches this server, if that is not Config.Addr.
	PeerAddress string
}

// Job describes a copy.
type Job struct {
	Donor, Target Server
	// StateSchema has the tables with each server's own marks and votes, which a Dump leaves alone.
	StateSchema string
	// Progress, if set, is called often. A negative percentage is not known.
	Progress func(phase string, percent float64, text string)

	// MarkerLock is the locks.Names.Marker by which a Dump recognizes the monitors on the target.
	MarkerLock string
	// DumpDirs are tried in order for the file of a Dump. The default is TempDirs.
	DumpDirs []string
	// LockWait is how long the donor's writes may wait each time that a Dump tries to get the read lock; 1 s when zero.
	LockWait time.Duration
	// Silence is how long the donor keeps the locks of a Dump that has stopped talking to it; a minute when zero.
	Silence time.Duration
}

func (j *Job) report(phase string, percent float64, text string) {
	if j.Progress != nil {
		j.Progress(phase, percent, text)
	}
}

// intactError is a failure to replace the data that has deleted nothing.
type intactError struct{ error }

func (e intactError) Unwrap() error { return e.error }

// Intact reports whether the target still has its old data after this error of a Replace method.
func Intact(err error) bool { return errors.As(err, new(intactError)) }

// some joins the first few items for a message.
func some(items []string) string {
	const shown = 5
	if len(items) > shown {
		return strings.Join(items[:shown], ", ") + " and more"
	}
	return strings.Join(items, ", ")
}
