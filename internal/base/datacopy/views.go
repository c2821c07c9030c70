package datacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// readViews reads each view under its own collation, without which a valid one can fail to open. The donor also tells
// whether it could be created again: the target cannot before it has the tables and accounts.
func (d *Dump) readViews(ctx context.Context, donor *session) error {
	for batch := range slices.Chunk(d.views, batchSize) {
		if readViewTexts(ctx, donor, batch) == nil {
			continue
		}
		for i, v := range batch { // the error of a batch does not tell which view has failed
			if err := readViewTexts(ctx, donor, batch[i:i+1]); code(err) != 0 || errors.Is(err, errViewUnusable) {
				return fmt.Errorf("the view %s is invalid: %w; correct or drop it%s", v.object, err, orPhysical)
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

var errViewUnusable = errors.New("a table, column or function that it uses is missing, or the definer of that function")

func readViewTexts(ctx context.Context, donor *session, views []definition) (err error) {
	defer func() { err = cmp.Or(err, donor.exec(ctx, rowSettings)) }()
	rows, err := donor.rows(ctx, each(views, func(v definition) string {
		where := " WHERE " + v.matches("TABLE_SCHEMA")
		return "SET collation_connection=(SELECT COLLATION_CONNECTION FROM information_schema.VIEWS" + where +
			");SHOW CREATE VIEW " + v.String() +
			";SELECT MIN(COLUMN_NAME) FROM information_schema.COLUMNS" + where
	})...)
	if err != nil {
		return err
	}
	var checks []string
	for i := range views {
		v, created, column := &views[i], rows[2*i], rows[2*i+1][0]
		v.text, v.charset, v.collation = created[1], created[2], created[3]
		if column == "" {
			return donor.failed(errViewUnusable)
		}
		checks = append(checks, v.settings(), dryRun(v.charset, v.text))
		if strings.HasSuffix(v.text, " CHECK OPTION") { // which requires that the view is still updatable
			update := dryRun("utf8mb4", "UPDATE "+v.String()+" SET "+sqlquote.Identifier(column)+"=NULL")
			if err := donor.exec(ctx, "SET NAMES utf8mb4", update); code(err) == sqlcode.NonUpdatableTable {
				return err
			}
		}
	}
	return donor.exec(ctx, checks...)
}

// dryRun has a server check a statement without running it.
func dryRun(charset, statement string) string {
	return fmt.Sprintf("PREPARE trial FROM _%s X'%x'", charset, statement)
}

// createViews retries the views that need other views, for as long as that gets any further.
func createViews(ctx context.Context, s *session, views []definition) error {
	for len(views) > 0 {
		var waiting []definition
		var failure error
		for _, v := range views {
			if err := v.create(ctx, s); err != nil {
				waiting, failure = append(waiting, v), fmt.Errorf("cannot create the view %s: %w", v.object, err)
			}
		}
		if len(waiting) == len(views) {
			return failure
		}
		slices.Reverse(waiting)
		views = waiting
	}
	return nil
}
