package datacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// Generated values cannot be inserted, and some depend on the time zone of the session that wrote the row. Clients
// usually write in the server's zone or in UTC, so a table is loaded in whichever of those reproduces its values.

const utc = "+00:00"

var errGenerated = errors.New("its generated columns would get other values, as when clients write in several time zones")

// dependsOnZone reports whether a generated column may depend on the time zone.
func (t *table) dependsOnZone() bool {
	return slices.ContainsFunc(t.columns, func(c column) bool {
		return strings.Contains(c.expression, "unix") || slices.ContainsFunc(t.columns, func(used column) bool {
			return c.generated() && used.kind == "timestamp" && strings.Contains(c.expression, sqlquote.Identifier(used.name))
		})
	})
}

// readZones finds the zones in which the donor's virtual columns have the values that their indexes hold. The
// checksums of the rows do not cover those.
func (d *Dump) readZones(ctx context.Context, donor *session, t *table) error {
	t.zones = slices.Compact([]string{d.zone, utc})
	if !t.dependsOnZone() {
		return nil
	}
	indexed, err := donor.rows(ctx, "SELECT COLUMN_NAME, INDEX_NAME FROM information_schema.STATISTICS WHERE INDEX_TYPE='BTREE' "+
		"/*M!100600 AND IGNORED='NO' */ AND "+t.matches("TABLE_SCHEMA"))
	if err != nil {
		return err
	}
	agree := "TRUE"
	for _, r := range indexed {
		if slices.ContainsFunc(t.columns, func(c column) bool { return c.name == r[0] && c.virtual() }) {
			sum := "(SELECT SUM(CRC32(" + sqlquote.Identifier(r[0]) + "))" + t.from(t.object)
			agree += " AND " + sum + " FORCE INDEX (" + sqlquote.Identifier(r[1]) + "))<=>" + sum + " USE INDEX ())"
		}
	}
	t.zones, err = donor.column(ctx, each(t.zones, func(zone string) string {
		return fmt.Sprintf("SET STATEMENT time_zone=%s FOR SELECT %[1]s FROM DUAL WHERE %s", sqlquote.Binary(zone), agree)
	})...)
	return err
}

// chooseZone tries all rows in each possible zone, until they get the donor's values.
func (d *Dump) chooseZone(ctx context.Context, t *table, create []string) error {
	var failure error
	for _, t.zone = range t.zones {
		switch err := d.tryAllRows(ctx, t, create); {
		case err == nil:
			return nil
		case !errors.Is(err, errRowsDiffer):
			failure = cmp.Or(failure, err)
		}
	}
	return cmp.Or(failure, errGenerated)
}

func (d *Dump) tryAllRows(ctx context.Context, t *table, create []string) error {
	for chunks := range slices.Chunk(t.chunks, trialChunks) {
		if err := d.target.exec(ctx, create...); err != nil {
			return err
		}
		if err := d.loadRows(ctx, t, trialTable, chunks); err != nil {
			return err
		}
	}
	return nil
}
