package prepare

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/channeltls"
	"github.com/lockstep-ha/lockstep/topology"
)

// tlsTrial is how long a replica may take to connect with new TLS options.
const tlsTrial = 30 * time.Second

// tlsChange returns the options of CHANGE MASTER that apply the replication_tls keys, and those that undo that.
func (p *planner) tlsChange(s, source *Facts, r *topology.Replication) (change, undo []string) {
	encrypt := p.cfg.Operations.ReplicationTLS
	if encrypt && channeltls.NotOffered(source.Variables) {
		p.manual("%s cannot replicate over TLS, because %s does not offer it. Set ssl_cert and ssl_key in that server's my.cnf, "+
			"and restart it.", s.Name, source.Name)
		return nil, nil
	}
	if p.forecast { // a new replica starts with the options
		return nil, nil
	}
	for _, d := range channeltls.Compare(r, encrypt, p.cfg.ServerAt(s.Address).ReplicationTLS) {
		if !d.Flag {
			d.Has, d.Want = literal(d.Has), literal(d.Want)
		}
		change, undo = append(change, s.term(d.Option)+"="+d.Want), append(undo, s.term(d.Option)+"="+d.Has)
	}
	return change, undo
}

// reconnectWith is the SQL that restarts a channel with other options. On MariaDB it discards the relay log.
func (f *Facts) reconnectWith(channel string, options []string) string {
	d, list := f.dialect(), strings.Join(options, ", ")
	stop, change := d.StopReplica(channel), "CHANGE MASTER "+literal(channel)+" TO "+list
	if f.mySQL() {
		stop, change = d.StopReceiving(channel), f.term("CHANGE MASTER TO ")+list+" FOR CHANNEL "+literal(channel)
	}
	return stop + "; " + change + "; " + d.StartReplica(channel)
}

// startWithTLS starts a stopped channel with new options, and goes back to the former ones if it cannot connect.
// It is one action, so that an interrupt cannot leave options that do not work.
func startWithTLS(f *Facts, channel string, change, undo []string) Action {
	start, back := statement(f.reconnectWith(channel, change)), statement(f.reconnectWith(channel, undo))
	return Action{start.text, func(ctx context.Context, s *session) error {
		ctx = context.WithoutCancel(ctx)
		if err := start.run(ctx, s); err != nil {
			return err
		}
		trial, cancel := context.WithTimeout(ctx, tlsTrial)
		defer cancel()
		failure := awaitReplication().run(trial, s)
		if failure == nil {
			return nil
		}
		now, err := s.cluster.read(ctx, f.Settings)
		if err != nil || len(now.Replication) != 1 || now.Replication[0].IO == "Yes" { // it may have acknowledged commits
			return errors.Join(failure, err)
		}
		if err := on(f, back).run(ctx, s); err != nil {
			return fmt.Errorf("%w (recovery failed too: %w; run there: %s)", failure, err, back)
		}
		return fmt.Errorf("%w; the former TLS options are back in effect, so check the replication_tls keys and the certificates", failure)
	}}
}
