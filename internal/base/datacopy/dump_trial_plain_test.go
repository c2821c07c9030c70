package datacopy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

func TestOnlyPlainTablesAreTriedAsTemporary(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1")
	const keyed = "(id INT PRIMARY KEY"
	plain := []string{
		keyed + ")",
		"(id INT AUTO_INCREMENT PRIMARY KEY, j JSON, e ENUM('a','é') DEFAULT 'é', l CHAR(1) CHARSET latin1 COMMENT 'a\nb', " +
			"at TIMESTAMP DEFAULT NOW() ON UPDATE NOW(), UNIQUE (l), KEY (e, at), CHECK (l>e)) AUTO_INCREMENT=7 COMMENT 'it''s'",
		keyed + ", up INT, FOREIGN KEY (up) REFERENCES plain0 (id) ON DELETE CASCADE, FOREIGN KEY (id) REFERENCES plain1 (id))",
		keyed + ", up INT, FOREIGN KEY (up) REFERENCES plain0 (id), CHECK (id>0))",
		keyed + ", b LONGBLOB) ROW_FORMAT=COMPACT SELECT 1 AS id, REPEAT('x', 100000) AS b",
	}
	special := []string{
		"(id INT)",
		keyed + ") ENGINE=Aria",
		keyed + ") ROW_FORMAT=COMPRESSED",
		keyed + ") PAGE_COMPRESSED=1",
		keyed + ") COMMENT 'a' ENCRYPTED=NO",
		keyed + ") PARTITION BY HASH (id)",
		keyed + ", t TEXT, FULLTEXT (t))",
		keyed + ", t TEXT, UNIQUE (t))",
		keyed + ", g INT AS (id+1))",
		keyed + ", e ENUM('👍'))",
		keyed + ", f FLOAT DEFAULT 1.2345678)",
		keyed + ", n INT DEFAULT NEXTVAL(s))",
		keyed + ", b LONGBLOB) SELECT 1 AS id, REPEAT('x', 2000000) AS b",
	}
	statements := []string{"USE app", "CREATE SEQUENCE s"}
	for i, body := range plain {
		statements = append(statements, fmt.Sprintf("CREATE TABLE plain%d %s", i, body))
	}
	for i, body := range special {
		statements = append(statements, fmt.Sprintf("CREATE TABLE special%d %s", i, body))
	}
	answer(t, p.Donor, append(statements, "CREATE TABLE fired LIKE plain0", "CREATE TRIGGER g AFTER INSERT ON fired FOR EACH ROW DO 0")...)
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	t.Cleanup(d.Close)
	for _, table := range d.tables {
		require.Equal(suite.Safety(t), strings.HasPrefix(table.name, "plain"), table.isPlain(), table.body)
		require.True(t, !table.isPlain() || d.passesAsTemporary(t.Context(), table), table.body)
	}
}

func TestTemporaryTableRefusesWhatARealOneDoes(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1, GLOBAL innodb_default_row_format=COMPACT")
	const texts = "abcdefghijkl"
	wide := "(id INT PRIMARY KEY, " + strings.Join(strings.Split(texts, ""), " TEXT,") + " TEXT); INSERT INTO t VALUES (1" +
		strings.Repeat(", REPEAT('x', 9000)", len(texts)) + ")"
	for _, tc := range [][2]string{
		{"(id VARCHAR(255) PRIMARY KEY)", "Error 1709"}, // the index is too long for that row format
		{wide, "Error 1118"},                            // and so is the row
	} {
		answer(t, p.Donor, "USE app", "CREATE OR REPLACE TABLE first (id INT PRIMARY KEY)", "CREATE OR REPLACE TABLE t "+tc[0])
		_, err := NewDump(t.Context(), p.Job)
		require.ErrorContains(suite.Safety(t), err, "`app`.`t` cannot be copied exactly: on target: "+tc[1])
	}

	answer(t, p.Donor, "CREATE OR REPLACE TABLE app.t (id INT PRIMARY KEY, v INT DEFAULT 1) SELECT 1 AS id")
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	t.Cleanup(d.Close)
	table := d.tables[1]
	table.chunks[0].sum++
	require.ErrorIs(suite.Safety(t), d.try(t.Context()), errRowsDiffer)
	table.chunks[0].sum--
	table.body = strings.Replace(table.body, "DEFAULT 1", "DEFAULT 1.5", 1) // the target rounds it
	require.ErrorIs(suite.Safety(t), d.try(t.Context()), errColumnDiffers)
}

func TestEachDefinitionWithForeignKeysIsTriedAsARealTable(t *testing.T) {
	t.Parallel()
	p := newPair(t, "")
	p.target.MustExec(t, "SET GLOBAL read_only=1")
	for i := range 3 {
		answer(t, p.Donor, fmt.Sprintf("CREATE DATABASE tenant%d; CREATE TABLE tenant%[1]d.t (id INT AUTO_INCREMENT PRIMARY KEY, "+
			"up INT NOT NULL, FOREIGN KEY (up) REFERENCES t (id) ON DELETE CASCADE) AUTO_INCREMENT=1%[1]d", i))
	}
	d, err := NewDump(t.Context(), p.Job)
	require.NoError(t, err)
	t.Cleanup(d.Close)
	require.Equal(t, d.tables[0].family(), d.tables[1].family())
	d.tables[2].body = strings.Replace(d.tables[2].body, "CASCADE", "SET NULL", 1)
	require.ErrorContains(suite.Safety(t), d.try(t.Context()), "`tenant2`.`t` cannot be copied exactly")
}
