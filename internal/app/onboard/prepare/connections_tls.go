package prepare

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// connectionTrial is how long a replica may take to connect with new TLS options or a new account.
const connectionTrial = 30 * time.Second

// tlsChange returns the options of CHANGE MASTER that apply the replication_tls keys, and those that undo that.
func (p *planner) tlsChange(s, source *Facts, r *topology.Replication) (change, undo []string) {
	encrypt := p.cfg.Operations.ReplicationTLS
	if encrypt && attach.TLSNotOffered(source.Variables) {
		p.manual("%s cannot replicate over TLS, because %s does not offer it. Set ssl_cert and ssl_key in that server's my.cnf, "+
			"and restart it.", s.Name, source.Name)
		return nil, nil
	}
	if p.forecast { // a new replica starts with the options
		return nil, nil
	}
	for _, d := range attach.CompareTLS(r, encrypt, p.cfg.ServerAt(s.Address).ReplicationTLS) {
		if !d.Flag {
			d.Has, d.Want = sqlquote.OneLine(d.Has), sqlquote.OneLine(d.Want)
		}
		change, undo = append(change, s.term(d.Option)+"="+d.Want), append(undo, s.term(d.Option)+"="+d.Has)
	}
	return change, undo
}

// startWith is the SQL that starts a stopped channel with other options. On MariaDB it discards the relay log.
func (f *Facts) startWith(channel string, options []string) string {
	list := strings.Join(options, ", ")
	change := "CHANGE MASTER " + sqlquote.OneLine(channel) + " TO " + list + f.keepHeartbeat()
	if f.mySQL() {
		change = f.term("CHANGE MASTER TO ") + list + " FOR CHANNEL " + sqlquote.OneLine(channel)
	}
	return change + "; " + f.dialect().StartReplica(channel)
}

// reconnectByHand tells an operator how to change options without discarding acknowledged commits.
func (f *Facts) reconnectByHand(channel string, options []string) string {
	text := "run there: " + f.dialect().StopReceiving(channel) + "; "
	if !f.mySQL() { // MySQL keeps the relay log while the applier runs
		text += "wait until it has applied its relay log (@@gtid_slave_pos has reached Gtid_IO_Pos); " +
			"then, if the IO thread is still stopped and no failover has begun, run: " + f.dialect().StopReplica(channel) + "; "
	}
	return text + f.startWith(channel, options)
}

// startWithTLS starts a stopped channel with new options.
func (c channel) startWithTLS(change, undo []string) Action {
	return c.tryTLS(c.guarded(statement(c.replica.startWith(c.name, change))), undo)
}

// tryTLS starts a channel, and goes back to the former options if it cannot connect.
// It is one action, so that an interrupt cannot leave options that do not work.
func (c channel) tryTLS(start Action, undo []string) Action {
	f := c.replica
	return Action{start.text, func(ctx context.Context, s *session) error {
		ctx = context.WithoutCancel(ctx)
		if err := start.run(ctx, s); err != nil {
			return err
		}
		trial, cancel := context.WithTimeout(ctx, connectionTrial)
		defer cancel()
		failure := awaitReplication().run(trial, s)
		if failure == nil {
			return nil
		}
		if err := s.cluster.with(ctx, f, func(s *session) error { return s.run(ctx, c.rollBack(undo)...) }); err != nil {
			return fmt.Errorf("%w; the former TLS options were not restored: %w. To restore them, %s",
				failure, err, f.reconnectByHand(c.name, undo))
		}
		return fmt.Errorf("%w; the former TLS options are back in effect, so check the replication_tls keys and the certificates", failure)
	}}
}

// rollBack looks again after it has stopped the receiver, which may connect until then.
func (c channel) rollBack(undo []string) []Action {
	f := c.replica
	harmless := c.guarded(Action{run: func(ctx context.Context, s *session) error {
		now, err := s.cluster.read(ctx, f.Settings)
		if err != nil {
			return err
		}
		return mayRollBack(now)
	}})
	actions := []Action{harmless, ownStop(f.dialect().StopReceiving(c.name))}
	if !f.mySQL() {
		actions = append(actions, harmless, ownStop(f.dialect().StopReplica(c.name)))
	}
	return append(actions, c.guarded(statement(f.startWith(c.name, undo))))
}

// mayRollBack allows for a receiver that has connected, acknowledged commits, and lost its connection again.
func mayRollBack(now *Facts) error {
	switch {
	case len(now.Replication) == 1 && now.Replication[0].IO == "Yes":
		return errors.New("it has connected with the new ones")
	case now.restartDiscards():
		return errors.New("that would discard transactions that it has received and not applied")
	}
	return nil
}
