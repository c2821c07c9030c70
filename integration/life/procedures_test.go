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

// create makes a cluster of one server with data and two empty servers.
func (l *life) create() {
	addresses := []string{l.installNew().Addr(), l.installNew().Addr(), l.installNew().Addr()}
	l.primary = l.pick(l.servers)
	l.createShop(l.primary)
	l.write(l.primary.Name()+".d/shop.cnf", "[mysqld]\nevent_scheduler = ON\n") // on MariaDB, the other servers must get it from Lockstep
	l.primary.MustExec(l.t, "SET GLOBAL event_scheduler=ON")
	l.write("admin.password", adminPassword)
	l.configure(l.ctl(asAdmin("init", "--from", strings.Join(addresses, ","), "--secrets=.")...))
	l.copyTo(l.replicas(), withRestarts(asAdmin("prepare", withFile, "--apply")...)...)
	for _, s := range l.replicas() {
		l.restartAged(s)
	}
	for _, d := range l.daemons {
		l.start(d)
	}
	l.startWriters()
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
	for _, s := range l.servers {
		before = append(before, s.Pid())
	}
	old, back := l.primary, l.random.IntN(2) == 0
	l.beforeRestart = func(s *testdb.Server) { l.awaitAgreement(inMaintenance(s)) }
	l.ctl(withRestarts("rolling", "--yes", withFile, fmt.Sprint("--switch-back=", back))...)
	l.awaitHealth()
	require.Equal(l.t, back, l.primary == old, "the primary is %s", l.primary.Name())
	for i, s := range l.servers {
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
	damage := []string{"SET sql_log_bin=0", "DELETE FROM app.digit"}
	if s.MySQL() {
		damage = append(append([]string{"SET GLOBAL super_read_only=0"}, damage...), "SET GLOBAL super_read_only=1")
	}
	s.MustExec(l.t, damage...)
	l.awaitAgreement(inMaintenance(s))
	l.ctl("maintenance", "clear", s.Name())
	l.copyTo([]*testdb.Server{s}, asAdmin("rebuild", s.Name(), "--yes")...)
}

// lose destroys a server, which may be the primary, with its disk.
func (l *life) lose() *testdb.Server {
	s := l.anOlderServer()
	l.discard(s)
	if s == l.primary {
		l.awaitFailover()
	}
	l.awaitAgreement(down(s))
	return s
}

// reinstall sets a lost server up again under its name and address.
func (l *life) reinstall() {
	lost := l.lose()
	s := l.install(lost.Name(), lost.Port())
	l.awaitAgreement(remediedBy("lockstepctl server add " + s.Name()))
	l.add(s)
}

// replace gives a lost server up, and adds another.
func (l *life) replace() {
	l.ctl("server", "remove", l.lose().Name(), withFile)
	l.grow()
}

func (l *life) grow() {
	l.add(l.installNew())
	l.updateFiles()
}

func (l *life) add(s *testdb.Server) {
	out := l.copyTo([]*testdb.Server{s}, withRestarts(asAdmin("server", "add", s.Name(), "--address", s.Addr(), withFile)...)...)
	require.Contains(l.t, out, s.Name()+" was added")
	require.Contains(l.t, out, fmt.Sprint("votes: ", len(l.servers)))
}

func (l *life) shrink() {
	require.Greater(l.t, len(l.servers), 3, "the event shrink needs an earlier grow")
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
		l.primary.MustExec(l.t, fmt.Sprintf("ALTER USER `%s` IDENTIFIED BY '%s'", l.setting(prefix+"user"), password))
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
	for _, s := range append([]*testdb.Server{l.primary}, l.replicas()...) {
		require.NoError(l.t, s.Stop(l.t.Context()))
	}
	l.startAll()
	l.ctl("wait", "primary-monitor")
	l.awaitAgreement(paused)
	l.ctl("resume")
}
