package prepare

import (
	"context"
	"fmt"
	"slices"
)

// Volume is a server's own estimate of its tables.
type Volume struct {
	// Bytes includes NotInnoDB, which a copy reads under a lock.
	Bytes, NotInnoDB uint64
	HasMemoryTables  bool
}

// Measure sets the Volume of a primary that gets new replicas. It opens every table, so Access.Timeout does not apply.
func (c *Cluster) Measure(ctx context.Context, facts []Facts, plan Plan) error {
	primary := &facts[slices.IndexFunc(facts, func(s Facts) bool { return s.Name == plan.Primary })]
	return c.with(ctx, primary, func(s *session) error {
		if primary.mySQL() { // it would answer with figures up to a day old
			if err := s.Exec(ctx, "SET SESSION information_schema_stats_expiry=0"); err != nil {
				return err
			}
		}
		engines, err := s.Query(ctx, "SELECT ENGINE AS engine, SUM(DATA_LENGTH+INDEX_LENGTH) AS bytes FROM information_schema.TABLES"+
			" WHERE TABLE_SCHEMA NOT IN "+systemSchemas+" GROUP BY ENGINE")
		if err != nil {
			return fmt.Errorf("cannot read the size of the tables of %s: %w", primary.Name, err)
		}
		var v Volume
		for i := range engines.Rows {
			engine := engines.Row(i).String("engine")
			bytes, _, _ := engines.Row(i).Uint("bytes") // NULL for views
			if v.Bytes += bytes; engine != "InnoDB" {
				v.NotInnoDB += bytes
			}
			v.HasMemoryTables = v.HasMemoryTables || engine == "MEMORY"
		}
		primary.Volume = v
		return nil
	})
}
