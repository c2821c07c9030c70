// The events that follow a procedure of the manual.

package life

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// create makes a cluster of one server with data and empty servers.
func (l *life) create() {
	var addresses []string
	for range l.size() {
		addresses = append(addresses, l.installNew().Addr())
	}
	command := []string{"init", "--from", strings.Join(addresses, ","), "--secrets=."}
	if l.layout == pairWithWitness {
		l.witness = l.installNew()
		l.servers, command = l.servers[:l.size()], append(command, "--witness", l.witness.Addr())
	}
	l.primary = l.pick(l.servers)
	l.createShop(l.primary)
	l.write(l.primary.Name()+".d/shop.cnf", "[mysqld]\nevent_scheduler = ON\n") // on MariaDB, the other servers must get it from Lockstep
	l.primary.MustExec(l.t, "SET GLOBAL event_scheduler=ON")
	l.write("admin.password", adminPassword)
	l.configure(l.ctl(asAdmin(command...)...))
	l.copyTo(l.replicas(), withRestarts(asAdmin("prepare", withFile, "--apply")...)...)
	for _, s := range l.replicas() {
		l.restartAged(s)
	}
	for _, d := range l.daemons {
		l.start(d)
	}
	l.startWriters()
	l.startObserver()
}

func (l *life) switchOver() {
	l.primary = l.pick(l.replicas())
	l.ctl("switchover", l.primary.Name())
	l.ctl("wait", "primary", l.primary.Name())
}

// switchOverSlowly has to wait for its target.
func (l *life) switchOverSlowly() {
	target := l.pick(l.replicas())
	release := l.blockAppliers(target)
	l.ctl("switchover", target.Name(), "--wait=false")
	l.awaitAgreement(running(operation.Switchover))
	release()
	l.primary = target
	l.ctl("wait", "primary", target.Name())
}

// relieve switches over if the server is the primary.
func (l *life) relieve(s *testdb.Server) {
	if s == l.primary {
		l.switchOver()
	}
}

func (l *life) roll() {
	var before []int
	for _, s := range l.members() {
		before = append(before, s.Pid())
	}
	old, back := l.primary, l.random.IntN(2) == 0
	l.beforeRestart = func(s *testdb.Server) { l.awaitAgreement(inMaintenance(s)) }
	l.ctl(withRestarts("rolling", "--yes", withFile, fmt.Sprint("--switch-back=", back))...)
	l.awaitHealth()
	require.Equal(l.t, back, l.primary == old, "the primary is %s", l.primary.Name())
	for i, s := range l.members() {
		require.NotEqual(l.t, before[i], s.Pid(), "%s has not restarted", s.Name())
	}
}

func (l *life) maintain() {
	s := l.pick(l.servers)
	l.relieve(s)
	l.ctl("maintenance", "set", s.Name())
	require.NoError(l.t, s.Stop(l.t.Context()))
	l.awaitWrites()
	l.awaitAgreement(down(s))
	l.restart(s)
	l.ctl("maintenance", "clear", s.Name())
	l.ctl("wait", "replica", s.Name())
}

// rebuild repairs a replica that has silently lost rows.
func (l *life) rebuild() {
	l.stopClients() // the driver keeps a session on every server, so the rebuild would need --force
	s := l.pick(l.replicas())
	l.ctl("maintenance", "set", s.Name())
	l.awaitAgreement(inMaintenance(s)) // on MySQL, storing the setting turns super_read_only on again
	l.changeLocally(s, "DELETE FROM app.digit")
	l.ctl("maintenance", "clear", s.Name())
	l.copyTo([]*testdb.Server{s}, asAdmin("rebuild", s.Name(), "--yes")...)
}

// changeLocally runs a statement on a read-only server, outside its binary log.
func (l *life) changeLocally(s *testdb.Server, statement string) {
	statements := []string{"SET sql_log_bin=0", statement}
	if s.MySQL() {
		statements = append(append([]string{"SET GLOBAL super_read_only=0"}, statements...), "SET GLOBAL super_read_only=1")
	}
	s.MustExec(l.t, statements...)
}

// lose destroys a server, which may be the primary, with its disk.
// recovered is true if that has taken the operator's confirmation, which also takes the server out of the list.
func (l *life) lose() (s *testdb.Server, recovered bool) {
	s = l.anOlderServer()
	recovered = l.layout == pair && s != l.primary
	l.discard(s)
	if s == l.primary {
		l.awaitFailover()
	}
	l.awaitAgreement(down(s))
	if recovered {
		l.awaitAgreement(outage("commits_wait"))
		l.ctl("recover", l.primary.Name(), "--yes", withFile)
	}
	l.awaitWrites()
	return s, recovered
}

// reinstall sets a lost server up again under its name and address.
func (l *life) reinstall() {
	lost, recovered := l.lose()
	s := l.install(lost.Name(), lost.Port())
	if !recovered {
		l.awaitAgreement(remediedBy("lockstepctl server add " + s.Name()))
	}
	l.add(s)
}

// replace gives a lost server up, and adds another.
func (l *life) replace() {
	lost, _ := l.lose()
	l.ctl("server", "remove", lost.Name(), withFile)
	l.grow()
}

func (l *life) grow() {
	l.add(l.installNew())
	l.updateFiles()
}

func (l *life) add(s *testdb.Server) {
	out := l.copyTo([]*testdb.Server{s}, withRestarts(asAdmin("server", "add", s.Name(), "--address", s.Addr(), withFile)...)...)
	require.Contains(l.t, out, s.Name()+" was added")
	require.Contains(l.t, out, fmt.Sprint("votes: ", len(l.members())))
}

func (l *life) shrink() {
	require.Greater(l.t, len(l.servers), l.size(), "the event shrink needs an earlier grow")
	s := l.anOlderServer()
	l.relieve(s)
	l.ctl("server", "remove", s.Name(), withFile)
	l.updateFiles()
	l.discard(s)
}

// changePasswords changes the passwords of the monitors and of replication.
func (l *life) changePasswords() {
	for _, prefix := range []string{"", "replication_"} {
		password := fmt.Sprintf("Pw-%x", l.random.Uint64())
		change := fmt.Sprintf("ALTER USER `%s` IDENTIFIED BY '%s'", l.setting(prefix+"user"), password)
		l.primary.MustExec(l.t, change)
		if l.witness != nil { // it replicates nothing
			l.changeLocally(l.witness, change)
		}
		l.write(strings.TrimPrefix(l.setting(prefix+"password_file"), l.dir), password)
	}
	l.awaitReplicas()
	l.reload()
	l.ctl("wait", "ready")
}

// setting returns a key of the daemons' files.
func (l *life) setting(key string) string {
	found := regexp.MustCompile(`(?m)^` + key + ` = "(.*)"`).FindStringSubmatch(l.read(l.daemons[0].config()))
	require.NotNil(l.t, found, key)
	return found[1]
}

// restartAll is a planned shutdown of the cluster.
func (l *life) restartAll() {
	l.ctl("pause", "--reason=shutdown")
	for _, d := range shuffled(l.random, l.daemons) {
		l.stop(d)
	}
	require.NoError(l.t, l.primary.Stop(l.t.Context()))
	for _, s := range l.members() {
		if s != l.primary {
			require.NoError(l.t, s.Stop(l.t.Context()))
		}
	}
	l.startAll()
	l.ctl("wait", "primary-monitor")
	l.awaitAgreement(paused)
	l.ctl("resume")
}
