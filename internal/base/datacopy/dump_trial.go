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

// trialSchema is where a dump is tried on the target, one table at a time and outside the binary log.
const trialSchema = "lockstep_copy_trial"

// trialChunks bounds the space that the trial takes beside the old data.
const trialChunks = 128

var (
	trialTable    = object{trialSchema, "lockstep_trial"}
	trialSequence = object{trialSchema, "lockstep_sequence"}
)

// try proves that the target accepts the definitions, and returns the donor's values for them.
func (d *Dump) try(ctx context.Context) (err error) {
	const drop = "DROP DATABASE IF EXISTS " + trialSchema
	d.report("trial", 0, "")
	defer func() {
		if failed := d.target.exec(ctx, rowSettings, drop); failed != nil {
			err = cmp.Or(err, failed)
			d.cleanUp(ctx, drop)
		}
	}()
	err = d.target.exec(ctx, drop, "CREATE DATABASE "+trialSchema, "USE mysql", "CREATE SEQUENCE "+trialSequence.String()+" ENGINE=Aria")
	if err != nil {
		return err
	}
	for _, t := range d.system {
		if err := d.stageSystem(ctx, t, sample(t.chunks)); err != nil {
			return fmt.Errorf("cannot copy %s: %w; run mariadb-upgrade on both servers", t, err)
		}
	}
	if err := d.tryTables(ctx); err != nil {
		return err
	}
	for _, v := range d.views {
		// The donor has opened the view. The target may lack its tables yet, but can tell whether the text parses.
		v.text = dryRun(v.charset, v.text)
		name := v.object
		v.schema = trialSchema
		if err := v.create(ctx, d.target); err != nil && (code(err) == 0 || code(err) == sqlcode.ParseError) {
			return d.refusal(name, err)
		}
	}
	return nil
}

func (d *Dump) tryTables(ctx context.Context) error {
	rename := d.sequenceRenamer()
	tried := map[string]bool{} // by family
	for i, t := range d.tables {
		d.report("trial", 100*float64(i)/float64(len(d.tables)), "")
		plain, family := t.isPlain(), t.family()
		if plain && tried[family] && d.passesAsTemporary(ctx, t) {
			continue
		}
		if err := d.tryTable(ctx, t, rename); err != nil {
			return d.refusal(t.object, err)
		}
		if plain {
			tried[family] = true
		}
	}
	return nil
}

// cleanUp runs a statement after the session was lost, as by a cancellation, unless a newer attempt has taken over.
// If it fails, the next attempt does the same.
func (d *Dump) cleanUp(ctx context.Context, statement string) {
	d.target.close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killLimit)
	defer cancel()
	_, _ = d.Target.Query(ctx, "SET sql_log_bin=0;IF GET_LOCK("+copyLock+", 5) THEN "+statement+"; END IF")
}

var errColumnDiffers = errors.New("it would get another definition")

// refusal adds the way out to a failure of the trial.
func (d *Dump) refusal(of object, err error) error {
	switch {
	case code(err) == sqlcode.UnknownTimeZone:
		return fmt.Errorf("the generated columns of %s need the time zone %s, which %s does not know: load its time zone tables "+
			"with mariadb-tzinfo-to-sql and sql_log_bin=0%s", of, d.zone, d.Target.Name, orPhysical)
	case errors.Is(err, errGenerated):
		return fmt.Errorf("%s cannot be copied exactly: %w; make them ordinary columns%s", of, err, orPhysical)
	case code(err) != 0, errors.Is(err, errRowsDiffer), errors.Is(err, errColumnDiffers):
		return fmt.Errorf("%s cannot be copied exactly: %w; change its definition, its rows or the settings of %s%s",
			of, err, d.Target.Name, orPhysical)
	}
	return fmt.Errorf("the trial of %s was interrupted: %w", of, err)
}

// sequenceRenamer has defaults use trialSequence, because the target may not have the real sequences yet.
func (d *Dump) sequenceRenamer() *strings.Replacer {
	var pairs []string
	for _, t := range d.tables {
		if t.isSequence() {
			pairs = append(pairs, "val("+t.String(), "val("+trialSequence.String())
		}
	}
	return strings.NewReplacer(pairs...)
}

func (d *Dump) tryTable(ctx context.Context, t *table, rename *strings.Replacer) error {
	create := append([]string{"DROP TABLE IF EXISTS " + trialTable.String()}, t.create(trialTable, rename.Replace(t.body))...)
	if err := d.target.define(ctx, create...); err != nil || t.engine == "MRG_MyISAM" { // which cannot be opened without its parts
		return err
	}
	found, err := readColumns(ctx, d.target,
		"TABLE_SCHEMA="+sqlquote.Binary(trialSchema)+" AND TABLE_NAME="+sqlquote.Binary(trialTable.name))
	if err != nil {
		return err
	}
	if err := readExact(ctx, d.target, &table{object: trialTable, columns: found[trialTable]}); err != nil {
		return err
	}
	if name := differingColumn(t.columns, found[trialTable], rename); name != "" {
		return fmt.Errorf("column %s: %w", name, errColumnDiffers)
	}
	switch {
	case slices.ContainsFunc(t.columns, column.generated):
		err = d.chooseZone(ctx, t, create)
	case t.engine == "MEMORY": // all rows must fit
		err = d.loadRows(ctx, t, trialTable, t.chunks)
	default:
		err = d.loadRows(ctx, t, trialTable, sample(t.chunks))
	}
	if err != nil {
		return err
	}
	for _, g := range t.triggers { // one may name a column that was dropped since
		text := "CREATE OR REPLACE TRIGGER trial " + g.timing + " ON " + trialTable.String() + " FOR EACH ROW " + g.action()
		if err := (definition{trialTable, text, g.mode, g.charset, g.collation}).create(ctx, d.target); err != nil {
			return fmt.Errorf("trigger %s: %w", g.object, err)
		}
	}
	return nil
}

// sample returns the largest chunk, which has any row that is too large, and chunks with odd rows.
func sample(chunks []chunk) []chunk {
	if len(chunks) == 0 {
		return nil
	}
	chosen := []chunk{slices.MaxFunc(chunks, func(a, b chunk) int { return cmp.Compare(a.size, b.size) })}
	for _, c := range chunks {
		if c.odd && c != chosen[0] && len(chosen) < trialChunks {
			chosen = append(chosen, c)
		}
	}
	return chosen
}
