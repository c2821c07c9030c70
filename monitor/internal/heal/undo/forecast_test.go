package undo

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/tables"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// forecast returns the tables that lockstepctl check would name.
func (r *rig) forecast() tables.Obstacles {
	login := r.login(r.primary)
	s, err := open(r.ctx(), login)
	require.NoError(r, err)
	defer s.close()
	found, err := tables.Find(func(statement string) (*sqlrows.Table, error) {
		result, err := s.conn.Execute(statement)
		require.NoError(r, err, statement)
		t := &sqlrows.Table{}
		for _, f := range result.Fields {
			t.Columns = append(t.Columns, string(f.Name))
		}
		for i := range result.Values {
			var row []*string
			for j := range t.Columns {
				text, _ := result.GetString(i, j)
				row = append(row, &text)
			}
			t.Rows = append(t.Rows, row)
		}
		return t, nil
	}, login.Flavor)
	require.NoError(r, err)
	return found
}

// lockstepctl check names a table exactly if its definition is the obstacle.
func TestObstaclesAreForecast(t *testing.T) {
	suite.Extended(t)
	onBothFlavors(t, func(r *rig) {
		for _, o := range r.obstacles() {
			r.run(o.name, func(r *rig) {
				r.exec(r.primary, append([]string{"DROP DATABASE IF EXISTS d", "CREATE DATABASE d", "USE d"}, statements(o.schema)...)...)
				found := r.forecast()
				byDefinition := slices.Contains([]Reason{NotTransactional, Versioned, Sequence, ColumnType, Definition}, o.reason) && o.schema != plain
				require.Equal(r, byDefinition, len(found.Irreversible) == 1 && strings.HasPrefix(found.Irreversible[0], "d.o ("), found)
				require.Equal(r, o.reason == NoKey, slices.Equal(found.LargeWithoutKey, []string{"d.o"}), found)
				require.Equal(r, r.mysql && o.reason == NotTransactional, len(found.Unclonable) > 0, found)
			})
		}
	})
}

// MariaDB 11.8 reports the type HASH for these keys, although InnoDB builds ordinary indexes for them.
func TestOnlyAUniqueHashKeyIsForecast(t *testing.T) {
	suite.Extended(t)
	onBothFlavors(t, func(r *rig) {
		r.exec(r.primary, "CREATE DATABASE d", "CREATE TABLE d.o (id INT, k INT, PRIMARY KEY (id) USING HASH, KEY (k) USING HASH)")
		require.Empty(r, r.forecast().Irreversible)
		if !r.mysql {
			r.exec(r.primary, "CREATE TABLE d.u (id INT PRIMARY KEY, k INT, UNIQUE (k) USING HASH)")
			require.Equal(r, []string{"d.u (UNIQUE key USING HASH)"}, r.forecast().Irreversible)
		}
	})
}
