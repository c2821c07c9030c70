package salvage

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology"
)

// TimeAt implements executor.BinlogDater.
func (r Reader) TimeAt(ctx context.Context, s *topology.Server, at topology.LogPosition) (time.Time, error) {
	logins := r(s)
	l, err := readFirst(&logins, func(login wire.Login) (evidence.Logged, error) {
		d, err := wire.OpenDump(ctx, login, at.File, uint32(at.Offset)) //nolint:gosec // a transaction begins within the first 4 GB
		if err != nil {
			return evidence.Logged{}, err
		}
		defer d.Close()
		for {
			e, err := d.Skim()
			if err != nil {
				return evidence.Logged{}, err
			}
			if kind := e.Kind(); kind == wire.MariaDBGTIDEvent || kind == wire.MySQLGTIDEvent || kind == wire.TaggedGTIDEvent {
				return evidence.Logged{Began: e.Timestamp()}, nil
			}
		}
	})
	if l.Began == 0 {
		return time.Time{}, err
	}
	return time.Unix(int64(l.Began), 0), nil
}
