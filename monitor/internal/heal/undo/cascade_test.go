package undo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

const tree = "CREATE TABLE o (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES o (id) ON DELETE %s); INSERT INTO o VALUES (1,NULL),(2,1),(3,2),(4,2),(5,5)"

// cascading lists schemas, and work that changes other rows through a foreign key.
func cascading() map[string][2]string {
	onDelete, onUpdate := fmt.Sprintf(parent, "ON DELETE CASCADE"), fmt.Sprintf(parent, "ON UPDATE CASCADE")
	cases := map[string][2]string{
		"delete":           {onDelete, "DELETE FROM o"},
		"replace":          {onDelete, "REPLACE INTO o VALUES (1,2,'')"},
		"delete set null":  {fmt.Sprintf(parent, "ON DELETE SET NULL"), "DELETE FROM o"},
		"update":           {onUpdate, "UPDATE o SET id=2"},
		"update set null":  {fmt.Sprintf(parent, "ON UPDATE SET NULL"), "UPDATE o SET id=2"},
		"duplicate key":    {onUpdate, "INSERT INTO o (id) VALUES (1) ON DUPLICATE KEY UPDATE id=2"},
		"within a table":   {fmt.Sprintf(tree, "CASCADE"), "DELETE FROM o WHERE id IN (1,5)"},
		"null in a table":  {fmt.Sprintf(tree, "SET NULL"), "DELETE FROM o WHERE id IN (1,2)"},
		"join":             {onDelete + "; CREATE TABLE j (id INT PRIMARY KEY); INSERT INTO j VALUES (1)", "DELETE o, j FROM o JOIN j USING (id)"},
		"trigger":          {onDelete + "; CREATE TABLE j (id INT PRIMARY KEY); CREATE TRIGGER t AFTER INSERT ON j FOR EACH ROW DELETE FROM o", "INSERT INTO j VALUES (1)"},
		"locked tables":    {onDelete, "LOCK TABLES o WRITE; DELETE FROM o; UNLOCK TABLES"},
		"keyless grandson": {onDelete + "; CREATE TABLE g (c INT, FOREIGN KEY (c) REFERENCES child (id) ON DELETE CASCADE); INSERT INTO g VALUES (1),(1),(NULL)", "DELETE FROM o"},
	}
	for name, table := range map[string]string{
		"odd": "Ö/-日", "reserved": "aux", "Japanese": strings.Repeat("日", 45), "Cyrillic": strings.Repeat("Я", 64), "cut in a letter": "ab" + strings.Repeat("日", 45),
	} {
		table = sqlquote.Identifier(table)
		create := strings.ReplaceAll(strings.ReplaceAll(fmt.Sprintf(parent, "ON DELETE CASCADE ON UPDATE CASCADE"), "TABLE o ", "TABLE "+table+" "), "INTO o ", "INTO "+table+" ")
		if name != "reserved" { // MariaDB accepts no new reference to it
			cases[name+" name"] = [2]string{strings.ReplaceAll(create, "REFERENCES o ", "REFERENCES "+table+" "), "UPDATE " + table + " SET id=2"}
		}
		cases[name+" name after a rename"] = [2]string{onDelete + "; RENAME TABLE o TO " + table, "DELETE FROM " + table}
	}
	long := sqlquote.Identifier(strings.Repeat("日", 45))
	cases["long name of the schema"] = [2]string{"DROP DATABASE IF EXISTS " + long + "; CREATE DATABASE " + long + "; " + onDelete + "; RENAME TABLE o TO " + long + ".o",
		"DELETE FROM " + long + ".o"}
	return cases
}

// MySQL logs cascades from 9.6 on, unless it leaves foreign keys to InnoDB.
func TestCascades(t *testing.T) {
	suite.Extended(t)
	for name, server := range map[string]struct {
		version string
		args    []string
	}{"default": {}, "mysql": {testdb.MySQL, nil}, "mysql native": {testdb.MySQL, []string{"--innodb-native-foreign-keys=ON"}}} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, server.version, server.args...)
			for name, c := range cascading() {
				r.run(name, func(r *rig) {
					r.create(statements(c[0])...)
					defer r.rejoin()
					original := r.dump(r.former)
					r.exec(r.former, statements(c[1])...)
					unlogged := !r.mysql || server.args != nil
					require.Equal(r, unlogged, len(r.forecast().Cascading) > 0)
					if unlogged {
						r.requireRefusal(Cascade)
						return
					}
					require.NoError(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)))
					require.Equal(suite.Safety(r), original, r.dump(r.former))
				})
			}
			if r.mysql && server.args == nil {
				r.run("row that refers to itself", rowThatRefersToItself)
			}
		})
	}
}

// MySQL logs that it sets the reference to NULL, and then that it deletes the row with the reference.
func rowThatRefersToItself(r *rig) {
	r.create(statements(fmt.Sprintf(tree, "SET NULL"))...)
	defer r.rejoin()
	r.exec(r.former, "DELETE FROM o WHERE id=5")
	before := r.dump(r.former)
	var mismatch *Mismatch
	require.ErrorAs(suite.Safety(r), r.prepare().Apply(r.ctx(), r.login(r.former)), &mismatch)
	require.Equal(suite.Safety(r), before, r.dump(r.former))
}

func TestParentOfACascade(t *testing.T) {
	long := strings.Repeat("@65e5", 45)
	for parent, want := range map[string]bool{
		"d/" + long: true, "D/" + long: true, ("d/" + long)[:193]: true, ("e/" + long)[:193]: false, "d/" + long[:50]: false, "d/" + long + "s": false,
	} {
		require.Equal(t, want, cascade{parent: parent}.mayReferTo([]string{"d"}, []string{long}), parent)
	}
}

// MariaDB 12 calls the first unnamed key of every table 1, and lists the columns of all those keys under that name.
func TestColumnsOfACascade(t *testing.T) {
	parent := &table{columns: []column{{name: "a"}, {name: "b"}, {name: "c"}}}
	require.Equal(t, []int{1}, cascade{width: 1, columns: []string{"other", "B", "b"}}.watched(parent))
	require.Equal(t, []int{0, 1, 2}, cascade{width: 2, columns: []string{"other", "b"}}.watched(parent), "one column is not found")
	require.Equal(t, []int{0, 1, 2}, cascade{}.watched(parent), "the views disagree on the name")
}
