package prepare

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// copyRow, followed by a server's name, is in the primary's state table from before a copy until that server replicates.
// A repeated run could not otherwise tell the copy from the data of another installation, whose GTIDs may be the same.
const copyRow = "first copy "

// copiedFrom reports whether an interrupted run has left the server with a complete copy, and nothing else.
func (f *Facts) copiedFrom(primary *Facts) bool {
	if f == primary || primary.Versions[copyRow+f.Name] == 0 || f.Contents.HalfCopied {
		return false
	}
	if has := f.BinlogState.Set(); f.mySQL() {
		return !has.IsEmpty() && primary.BinlogState.Set().Contains(has)
	}
	return !f.SlavePos.IsEmpty() && gtid.Covers(primary.BinlogState, f.SlavePos) &&
		len(gtid.Errant(f.BinlogState, primary.BinlogState)) == 0
}

func (f *Facts) peerAddress() string { return cmp.Or(f.PrivateAddress, f.Address) }

// replicate plans the stage that gives the primary its new replicas.
func (c creation) replicate() ([]Step, error) {
	p := plannerOfOne(c.cfg, *c.primary, c.options)
	if s := p.primary; !s.Writable() { // as its drop-in starts it
		p.step(s, "make the primary writable", statements(s.dialect().SetWritable()))
		s.ReadOnly, s.SuperReadOnly = topology.No, topology.No
	}
	if err := p.accounts(); err != nil {
		return nil, err
	}
	for _, s := range c.replicas {
		if !s.Sealed() {
			p.seal(s)
		}
		copied := s.copiedFrom(p.primary)
		switch {
		case copied && s.mySQL():
			p.step(s, "finish its copy", []Action{finishClone()})
		case copied:
		case s.Contents.needsCopyOf(p.primary.Contents):
			p.copyTo(s)
			copied = true
		default:
			p.adoptHistory(s)
		}
		if err := p.startReplica(s, c.encrypted()); err != nil {
			return nil, err
		}
		if copied {
			p.forgetCopy(s)
		}
		p.step(s, "catch up", []Action{catchUp(p.primary, "")})
	}
	return p.Steps, nil
}

// adoptHistory replaces what an empty server has logged, such as the creation of the administrator. The primary's
// position was read before its contents, so whatever it has got since then is replicated.
func (p *planner) adoptHistory(s *Facts) {
	history := s.dialect().SetHistory(p.primary.BinlogPos.String(), p.primary.BinlogState.String())
	p.step(s, "take over the position of "+p.primary.Name, slices.Concat([]Action{verifyEmpty(p.primary)}, statements(history...)))
}

func verifyEmpty(primary *Facts) Action {
	return Action{"-- verify that it is still empty", func(ctx context.Context, s *session) error {
		now, err := s.contents(ctx)
		if err != nil {
			return err
		}
		if own := now.beyond(primary.Contents); len(own) > 0 {
			return fmt.Errorf("it has %s now", someOf(own))
		}
		return nil
	}}
}

func (p *planner) copyTo(s *Facts) {
	primary := p.primary
	if table := stateTable(p.cfg); table.Schema != "" {
		row := statetable.Row{Name: copyRow + s.Name, Value: "true", Version: 1, Writer: "prepare"}
		p.localStep(primary, "record that "+s.Name+" gets a copy", statements(append(table.Create(), table.Upsert(row))...))
	}
	seed := Action{"-- copy all databases and accounts", func(ctx context.Context, s *session) error {
		c := s.cluster
		_, err := datacopy.Seed(ctx, datacopy.Job{
			Donor: c.forCopy(primary), Target: c.forCopy(s.facts), StateSchema: c.cfg.Operations.Schema(), Progress: c.CopyProgress,
		})
		return err
	}}
	p.step(s, "copy the data of "+primary.Name, []Action{verifyEmpty(primary), seed})
}

// forgetCopy includes the replica, because the row may have been copied too.
func (p *planner) forgetCopy(replica *Facts) {
	table := stateTable(p.cfg)
	if table.Schema == "" {
		return
	}
	forget := "DELETE FROM " + table.String() + " WHERE cluster=" + literal(table.Cluster) + " AND name=" + literal(copyRow+replica.Name)
	for _, s := range []*Facts{replica, p.primary} {
		p.localStep(s, "record that "+replica.Name+" has its copy", statements(append(table.Create(), forget)...))
	}
}

func (c *Cluster) forCopy(f *Facts) datacopy.Server {
	l := c.logins[f.Name]
	login := datacopy.Login(l.Address, l.User, l.Password.Reveal(), l.TLS, l.TLSOptional)
	return datacopy.Server{Name: f.Name, Config: login, PeerAddress: f.peerAddress()}
}

func finishClone() Action {
	return Action{"-- disable the copied events", func(ctx context.Context, s *session) error {
		return datacopy.FinishSeed(ctx, s.cluster.forCopy(s.facts), s.facts.Version)
	}}
}

// encrypted reports whether a replica that the primary has already uses TLS.
func (c creation) encrypted() bool {
	return slices.ContainsFunc(c.facts, func(f Facts) bool {
		return slices.ContainsFunc(f.Replication, func(r topology.Replication) bool {
			return r.TLS && r.SourceServerID == c.primary.ServerID
		})
	})
}

// startReplica removes a channel that does not work, so that the next run finds the server as this one did.
func (p *planner) startReplica(s *Facts, encrypted bool) error {
	d, o := s.dialect(), p.cfg.Operations
	sql, err := attach.Change{
		Source: dialect.Source{Address: p.primary.peerAddress(), User: o.ReplicationUser, Password: o.ReplicationPassword},
		TLS:    attach.TLS{Required: o.ReplicationTLS, Options: p.cfg.ServerAt(s.Address).ReplicationTLS, Usual: encrypted},
	}.On(&s.Server.Server)
	if err != nil {
		return err
	}
	start := func(change string) Action { return statement(change + ";\n" + sql.Start) }
	connect := Action{start(sql.Masked).text, func(ctx context.Context, s *session) error {
		if err := start(sql.Change).run(ctx, s); err != nil {
			return err
		}
		now, err := s.Read(ctx, s.facts.Settings)
		s.facts.Replication = now.Replication // which verifyRole expects from now on
		return err
	}}
	p.step(s, "replicate from "+p.primary.Name, []Action{connect, awaitReplication()}, d.StopReplica(""), d.ForgetSource(""))
	return nil
}
