package inspect

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// Records are what an earlier set-up has stored on a server. Nothing in them is verified.
type Records struct {
	// Members has the rows of the table of the server list, which only an identity can verify. It is nil without that table.
	Members *sqlrows.Table
	Stamp   members.Stamp
	// Member is the name under which a monitor has last seen the server's data, if any.
	Member string
}

// Records reads the tables of a cluster. One that is missing, or that the account may not read, counts as empty.
func (c *Conn) Records(ctx context.Context, list members.Table) (r Records, err error) {
	if r.Members, err = c.optional(ctx, list.Select()); err != nil || r.Members == nil {
		return r, err
	}
	found, err := list.Parse(r.Members)
	if err != nil {
		return r, fmt.Errorf("%s: %w", list, err)
	}
	r.Stamp = found.Stamp
	state, err := c.optional(ctx, statetable.Table{Schema: list.Schema, Cluster: list.Identity.Name, ID: r.Stamp.ID}.Select())
	if err != nil || state == nil {
		return r, err
	}
	for i := range state.Rows {
		if row := state.Row(i); row.String("name") == statetable.StampName {
			r.Member = statetable.StampedMember(row.String("value"))
		}
	}
	return r, nil
}

func (c *Conn) optional(ctx context.Context, query string) (*sqlrows.Table, error) {
	switch rows, err := c.Query(ctx, query); {
	case statetable.Missing(backend.Code(err)) || Forbidden(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading Lockstep's tables: %w", err)
	default:
		return rows, nil
	}
}
