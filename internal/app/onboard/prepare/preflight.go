package prepare

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/copycommand"
	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/monitor/backend"
)

// Check returns what would stop a plan with NewReplicas after its restarts, as far as reading the servers shows.
// It adds to the plan what cannot be found out before.
func (c *Cluster) Check(ctx context.Context, plan *Plan) error {
	for _, s := range append([]*Facts{plan.roles.primary}, plan.roles.replicas...) {
		if err := checkAdmin(c.cfg, s, c.User); err != nil {
			return err
		}
	}
	if err := c.checkMayReplicate(ctx, plan.roles.primary); err != nil {
		return err
	}
	for _, k := range plan.copies {
		var err error
		if k.method == copymethod.Command {
			err = copycommand.Find(c.cfg.Operations.RebuildCommand)
		} else {
			err = datacopy.CheckSeed(ctx, c.job(k.original, k.target), k.method)
		}
		if err == nil && k.method == copymethod.Clone {
			err = c.announcePlugins(ctx, plan, k)
		}
		if err != nil {
			return fmt.Errorf("%s cannot be copied to %s: %w", k.original.Name, k.target.Name, err)
		}
	}
	if command := c.cfg.Operations.RebuildCommand; len(plan.trials) > 0 && len(command) > 0 && !copycommand.Checks(command) {
		plan.Impact = append(plan.Impact, "rebuild_command does not know LOCKSTEP_CHECK_ONLY, so it can still refuse after the restarts.")
	}
	return nil
}

// checkMayReplicate is for an existing account that cannot log in from here, so that the plan grants it nothing.
// The account passes if a role might give it the privilege.
func (c *Cluster) checkMayReplicate(ctx context.Context, primary *Facts) error {
	user := c.cfg.Operations.ReplicationUser
	has := primary.Accounts[user]
	if has.Refusal == nil || len(has.Hosts) == 0 {
		return nil
	}
	byRole := "is_role=BINARY 'Y'"
	if primary.mySQL() {
		byRole = "@@mandatory_roles<>'' OR User IN (SELECT FROM_USER FROM mysql.role_edges)"
	}
	row, err := c.ask(ctx, primary,
		"SELECT COUNT(*) AS n FROM mysql.user WHERE Repl_slave_priv=BINARY 'Y' AND (User="+sqlquote.OneLine(user)+" OR "+byRole+")")
	if err == nil && row.String("n") == "0" {
		return fmt.Errorf("%q exists on %s (for %s) but lacks REPLICATION SLAVE; grant that privilege, or configure another user",
			user, primary.Name, strings.Join(has.Hosts, ", "))
	}
	return err
}

func (c *Cluster) announcePlugins(ctx context.Context, plan *Plan, k seeding) error {
	missing, err := datacopy.MissingPlugins(ctx, c.forCopy(k.original).Query, c.forCopy(k.target).Query)
	if err == nil && len(missing) > 0 {
		plan.Impact = append(plan.Impact, fmt.Sprintf("%s does not run these plugins of %s: %s. Install them first, "+
			"or the clone can fail after the restarts.", k.target.Name, k.original.Name, strings.Join(missing, ", ")))
	}
	return err
}

// Try finds what Check cannot, with changes that applications do not notice. Only MySQL's clone plugin remains of them.
func (c *Cluster) Try(ctx context.Context, plan Plan, begin func(Step)) error {
	for _, step := range plan.trials {
		begin(step.Step)
		if err := c.with(ctx, step.server, func(s *session) error { return s.run(ctx, step.Actions...) }); err != nil {
			return fmt.Errorf("%s: %s: %w", step.Server, step.Purpose, err)
		}
	}
	return nil
}

// trial is a step that is repeated in each run until the servers have restarted.
type trial struct {
	Step
	server *Facts
}

// trials come before a server with data is restarted or gets GTIDs.
func (c creation) trials(copies []seeding) (list []trial) {
	add := func(s *Facts, purpose string, run func(context.Context, *session) error) {
		list = append(list, trial{Step{Server: s.Name, Purpose: purpose, Actions: []Action{{run: run}}}, s})
	}
	if c.primary.hasPasswordPolicy() {
		add(c.primary, "try the passwords of the new accounts", tryPasswords)
	}
	for _, k := range copies {
		add(k.target, "try to reach "+c.primary.Name, func(ctx context.Context, s *session) error { return s.tryToReach(ctx, c.primary) })
		add(k.target, "try the copy", func(ctx context.Context, s *session) error { return s.cluster.tryCopy(ctx, k) })
	}
	return list
}

func (c *Cluster) tryCopy(ctx context.Context, k seeding) error {
	if k.method == copymethod.Command {
		return copycommand.Check(ctx, c.order(k.original, k.target))
	}
	return datacopy.TrySeed(ctx, c.job(k.original, k.target), k.method)
}

func (f *Facts) hasPasswordPolicy() bool {
	for name := range f.Variables {
		if strings.HasPrefix(name, "validate_password") || strings.Contains(name, "_password_check") {
			return true
		}
	}
	return false
}

// tryPasswords creates and drops a locked account, because MariaDB has no function that applies its policy.
func tryPasswords(ctx context.Context, s *session) error {
	if err := s.HideFromLogs(ctx); err != nil {
		return err
	}
	for _, w := range wantedAccounts(s.cluster.cfg, s.facts) {
		if len(s.facts.Accounts[w.user].Hosts) > 0 {
			continue
		}
		name := accountName(trialUser(), "localhost")
		err := s.Exec(ctx, "SET SESSION sql_log_bin=0",
			"CREATE USER "+name+" IDENTIFIED BY "+sqlquote.OneLine(w.password.Reveal())+" ACCOUNT LOCK", "DROP USER "+name)
		if backend.Code(err) == sqlcode.NotValidPassword { // other errors, such as that of super_read_only, say nothing about the policy
			return fmt.Errorf("the server rejects the password of %s; %s", w.user, meetPolicy)
		}
	}
	return ctx.Err()
}

func trialUser() string { return "lockstep_trial_" + rand.Text()[:8] }

// reachLimit is how long a new replica may take to get any answer from the primary.
const reachLimit = 30 * time.Second

// unreachable are the client's errors for a connection that fails, and for an unknown host.
var unreachable = []string{strconv.Itoa(sqlcode.ConnectionError), strconv.Itoa(sqlcode.ConnHostError), strconv.Itoa(sqlcode.UnknownHost)}

// tryToReach connects a channel with an account that does not exist. A refused login shows that the network works.
func (s *session) tryToReach(ctx context.Context, source *Facts) (err error) {
	host, port, err := syntax.HostPort(source.peerAddress())
	if err != nil || s.facts.number("server_id") == 0 { // without an ID, it starts no channel
		return err
	}
	d := s.facts.dialect()
	defer func() {
		err = errors.Join(err, s.recoverWith(context.WithoutCancel(ctx), statement(d.StopReplica("")+"; "+d.ForgetSource(""))))
	}()
	change := fmt.Sprintf(s.facts.term("CHANGE MASTER TO MASTER_HOST=%s, MASTER_PORT=%d, MASTER_USER=%s, MASTER_PASSWORD='none'"),
		sqlquote.OneLine(host), port, sqlquote.OneLine(trialUser()))
	if err := s.run(ctx, statements(change, d.StartReceiving(""))...); err != nil {
		return err
	}
	reason := fmt.Sprintf("no answer within %v", reachLimit)
	for end := time.Now().Add(reachLimit); time.Now().Before(end); {
		status, err := s.row(ctx, d.ReplicationStatement())
		if err != nil {
			return err
		}
		if code := status.String("Last_IO_Errno"); slices.Contains(unreachable, code) {
			reason = status.String("Last_IO_Error")
			break
		} else if code != "0" {
			return nil
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return fmt.Errorf("it cannot connect to %s (%s); check the firewall, and the private_address of %s",
		source.peerAddress(), reason, source.Name)
}
