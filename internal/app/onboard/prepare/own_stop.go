package prepare

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
)

// A killed prepare runs no recovery, and a replica does not show who has stopped it. So a step first stores a StopRecord with
// two of the replica's statement counters, and sends each STOP in one packet with a harmless statement that is rarely used.
// While both counters have grown by the same number, every STOP since the record was prepare's.

const (
	// stopRow ends with a server's name. The row is on the primary, which needs no change of super_read_only for the write.
	stopRow = "stopped by prepare "
	// signature is the harmless statement.
	signature = "SHOW PRIVILEGES"
)

// StopCounts are how many STOP REPLICA statements and signatures a server has run.
type StopCounts struct {
	Stops      uint64 `json:"stops"`
	Signatures uint64 `json:"signatures"`
}

// onlyOwnSince reports whether there have been stops, and all of them were signed.
func (c StopCounts) onlyOwnSince(before StopCounts) bool {
	return c.Stops > before.Stops && c.Signatures > before.Signatures && c.Stops-before.Stops == c.Signatures-before.Signatures
}

// StopRecord is what a later run needs to start the replication that a step stops.
type StopRecord struct {
	Before StopCounts `json:"before"`
	// Sources has the addresses from which the replica, its source and the stand-ins replicate, by server.
	Sources map[string][]string `json:"sources"`
	// Appliers are the channels of a step that stops only SQL threads. The other fields are for a step that stops the receiver.
	Appliers []string `json:"appliers,omitempty"`
	// Source, Writable and StandIns are those of the channel.
	Source   string   `json:"source,omitempty"`
	Writable bool     `json:"writable,omitempty"`
	StandIns []string `json:"stand_ins,omitempty"`
	// FormerTLS are the options to go back to if the replica cannot connect.
	FormerTLS []string `json:"former_tls,omitempty"`
	// FormerUser is set if the step tries another account without storing it.
	FormerUser string `json:"former_user,omitempty"`
}

func sourcesOf(f *Facts) (addresses []string) {
	for _, r := range f.Replication {
		addresses = append(addresses, r.Address())
	}
	return addresses
}

// describe adds the channel to a record.
func (c channel) describe(r StopRecord) StopRecord {
	r.Source, r.Writable, r.Sources = c.source.Name, c.writable, map[string][]string{}
	for _, s := range c.standIns {
		r.StandIns = append(r.StandIns, s.Name)
	}
	for _, s := range append([]*Facts{c.replica, c.source}, c.standIns...) {
		r.Sources[s.Name] = sourcesOf(s)
	}
	return r
}

// ownStop is for every STOP statement after which prepare has to start the thread again.
func ownStop(sql string) Action {
	return Action{statement(sql).text, statement(signature + "; " + sql).run}
}

// recordStop returns the actions that store and remove a record. There are none without a state table on a primary that
// prepare may change.
func (p *planner) recordStop(s *Facts, r StopRecord) (store, remove []Action) {
	table, holder := stateTable(p.cfg), p.primary
	if table.Schema == "" || p.joining {
		return nil, nil
	}
	unsealed := p.needsUnsealing(holder)
	record := Action{"-- record on " + holder.Name + " that prepare stops it", func(ctx context.Context, on *session) (err error) {
		if r.Before, err = on.stopCounts(ctx); err != nil {
			return err
		}
		value, err := json.Marshal(r)
		if err != nil {
			return err
		}
		return writeLocally(holder, unsealed, append(table.Create(), table.Local(stopRow+s.Name, string(value), "prepare"))...).run(ctx, on)
	}}
	return []Action{record}, []Action{p.forgetStop(holder, s.Name)}
}

func (p *planner) forgetStop(holder *Facts, server string) Action {
	remove := writeLocally(holder, p.needsUnsealing(holder), deleteRow(stateTable(p.cfg), stopRow+server))
	return Action{"-- remove the record of the stop of " + server + " from " + holder.Name, remove.run}
}

// writeLocally is localStep within the step of another server. Unlike a statement, it ends with an interrupt.
func writeLocally(holder *Facts, unseal bool, sql ...string) Action {
	return on(holder, Action{run: func(ctx context.Context, s *session) error {
		before, after := unlogged(holder, unseal)
		write, cancel := context.WithTimeout(ctx, s.cluster.Timeout)
		defer cancel()
		err := s.Exec(write, slices.Concat(before, sql, after)...)
		if err != nil && unseal {
			return errors.Join(err, s.recoverWith(context.WithoutCancel(ctx), statement(holder.dialect().Reseal())))
		}
		return err
	}})
}

func (s *session) stopCounts(ctx context.Context) (StopCounts, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cluster.Timeout)
	defer cancel()
	rows, err := s.Query(ctx, "SHOW GLOBAL STATUS WHERE Variable_name IN "+
		"('Com_stop_slave', 'Com_stop_all_slaves', 'Com_replica_stop', 'Com_slave_stop', 'Com_show_privileges')")
	n := map[string]uint64{}
	for i := 0; err == nil && i < len(rows.Rows); i++ {
		n[rows.Row(i).String("Variable_name")], _, err = rows.Row(i).Uint("Value")
	}
	// MySQL 8.0 has one counter under two names.
	stops := n["Com_stop_slave"] + n["Com_stop_all_slaves"] + max(n["Com_replica_stop"], n["Com_slave_stop"])
	return StopCounts{Stops: stops, Signatures: n["Com_show_privileges"]}, err
}
