package datacopy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// Replace disconnects the target's clients, deletes its data, and loads the dump outside the binary log. The target
// is left without replication channels and GTIDs.
func (d *Dump) Replace(ctx context.Context) error {
	if err := inOrder(ctx, d.checkTarget, d.disconnect); err != nil {
		return intactError{err}
	}
	if err := d.replace(ctx); err != nil {
		return err
	}
	return d.target.exec(ctx, "DROP DATABASE IF EXISTS "+UnfinishedSchema) // of an interrupted Seed
}

// replace deletes the GTIDs first, so that the target never claims transactions that it has lost. Views need the
// accounts and the routines, which are in the system tables.
func (d *Dump) replace(ctx context.Context) error {
	d.report("delete", -1, "")
	if err := inOrder(ctx, d.forgetReplication, d.deleteData, d.loadSystem, d.createSchemas, d.createTables, d.loadTables); err != nil {
		return err
	}
	if err := createViews(ctx, d.target, d.views); err != nil {
		return err
	}
	return d.target.exec(ctx, "FLUSH LOCAL TABLES", "FLUSH LOCAL ENGINE LOGS")
}

// stageSystem loads rows of a system table into the temporary table.
func (d *Dump) stageSystem(ctx context.Context, t *table, chunks []chunk) error {
	if err := d.target.exec(ctx, "CREATE OR REPLACE TEMPORARY TABLE "+temporary+" LIKE "+t.String()); err != nil {
		return err
	}
	return d.loadRows(ctx, t, temporaryTable, chunks)
}

// HostAccounts are the local accounts that packages and container images create, with a password that is stored on that
// host. A Dump keeps the target's passwords and global privileges for them.
var HostAccounts = []string{"debian-sys-maint", "healthcheck"}

// replaceSystem replaces the rows of a system table. For accounts that is one statement, so that a lost connection
// cannot leave the target without any. The server lets no statement combine the other system tables with a second table.
func (d *Dump) replaceSystem(ctx context.Context, t *table) error {
	if !accountTables.MatchString(t.name) {
		if err := d.target.exec(ctx, "DELETE FROM "+t.String()); err != nil {
			return err
		}
		return d.loadRows(ctx, t, t.object, t.chunks)
	}
	if err := d.stageSystem(ctx, t, t.chunks); err != nil {
		return err
	}
	if t.name == "global_priv" {
		err := d.target.exec(ctx, "REPLACE INTO "+temporary+" SELECT * FROM "+t.String()+" WHERE User IN ("+
			strings.Join(each(HostAccounts, sqlquote.Binary), ",")+") AND Host IN ('localhost','127.0.0.1','::1')")
		if err != nil {
			return err
		}
	}
	return d.target.exec(ctx, fmt.Sprintf("BEGIN NOT ATOMIC DELETE FROM %s; INSERT INTO %[1]s SELECT * FROM %s; END", t, temporary))
}

func (d *Dump) loadSystem(ctx context.Context) error {
	d.report("load", 0, "")
	for _, t := range d.system {
		if err := d.replaceSystem(ctx, t); err != nil {
			return fmt.Errorf("cannot load %s: %w", t, err)
		}
	}
	return d.target.exec(ctx, "FLUSH LOCAL PRIVILEGES")
}

// createSchemas also gives the donor's options to a schema whose directory has outlived the deletion.
func (d *Dump) createSchemas(ctx context.Context) error {
	left, err := readSchemas(ctx, d.target)
	if err != nil {
		return err
	}
	statements := []string{"SET NAMES utf8mb4"}
	for _, s := range d.schemas {
		switch i := slices.IndexFunc(left, func(l schema) bool { return l.name == s.name }); {
		case i < 0:
			statements = append(statements, "CREATE DATABASE "+sqlquote.Identifier(s.name)+s.options)
		case left[i] != s:
			statements = append(statements, "ALTER DATABASE "+sqlquote.Identifier(s.name)+s.options)
		}
	}
	return d.target.exec(ctx, append(statements, rowSettings)...)
}

func (d *Dump) createTables(ctx context.Context) error {
	var statements []string
	for _, t := range d.tables { // a MERGE table names the parts in its own schema without that schema
		statements = append(append(statements, "USE "+sqlquote.Identifier(t.schema)), t.create(t.object, t.body)...)
	}
	if err := d.target.define(ctx, append(statements, rowSettings)...); err != nil {
		return fmt.Errorf("cannot create the tables %w", err)
	}
	return nil
}

// chunksPerCommit saves most flushes of the redo log, and keeps the rollback of an interrupted load short.
const chunksPerCommit = 32

func (d *Dump) loadTables(ctx context.Context) error {
	// Under SERIALIZABLE, the checksum would lock more rows than the buffer pool has room for.
	err := d.target.exec(ctx, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", "SET autocommit=0, completion_type=NO_CHAIN")
	if err != nil {
		return err
	}
	var size, chunks int64
	loaded := func(c chunk) error {
		size, chunks = size+c.size, chunks+1
		d.report("load", 100*float64(size)/float64(d.spool.size), "")
		if chunks%chunksPerCommit != 0 {
			return nil
		}
		return d.target.exec(ctx, "COMMIT")
	}
	for _, t := range d.tables {
		if err := d.loadRowsWith(ctx, t, t.object, t.chunks, loaded); err != nil {
			return fmt.Errorf("cannot load %s: %w", t, err)
		}
		for _, g := range t.triggers { // they must not see the rows arrive
			if err := g.create(ctx, d.target); err != nil {
				return fmt.Errorf("cannot create the trigger %s: %w", g.object, err)
			}
		}
	}
	return d.target.exec(ctx, "COMMIT", "SET autocommit=1")
}
