#!/bin/bash
# The part of deploy/install/test.sh that runs in the container: installs, configures,
# starts, fails over, upgrades, removes and purges. /packages/1 and /packages/2 have
# the packages of two versions.
set -euo pipefail
step() { printf '\n== %s\n' "$*"; }
fail() {
	trap - ERR
	printf 'FAILED: %s\n' "$*" >&2
	systemctl --no-pager -n 0 status lockstepd site-b >&2 || true
	journalctl --no-pager -n 20 -u lockstepd -u site-b >&2 || true
	exit 1
}
trap 'fail "line $LINENO"' ERR
# eventually SECONDS COMMAND...
eventually() {
	local end=$((SECONDS + $1))
	shift
	until "$@" >/tmp/last 2>&1; do
		[ $SECONDS -lt $end ] || { cat /tmp/last >&2; fail "in vain: $*"; }
		sleep 0.2
	done
}
sql() { mariadb --no-defaults -uroot -S "/srv/$1/sock" -N -B -e "$2"; }
files() { find / -xdev \( -path /proc -o -path /sys -o -path /run -o -path /srv -o -path /tmp -o -path /packages -o -path /var/log -o -path /var/lib/dpkg -o -path /var/lib/rpm -o -path /var/cache -o -path /root -o -path /etc/systemd/system/site-b.service \) -prune -o -print | sort; }
accounts() { cat /etc/passwd /etc/group; }
is_up() { lockstepctl list servers | grep -c Running | grep -qx 3; }
acts() { lockstepctl "$@" explain | grep ', which acts'; }
follows() { lockstepctl "$@" primary && lockstepctl "$@" explain | grep 'is a secondary'; }
secondary_site_b() { follows --server http://127.0.0.1:8992; }
primary_site_b() { acts --server http://127.0.0.1:8992; }
was_reloaded() { journalctl --no-pager -u lockstepd | grep '"event":"reloaded"'; }
running() { systemctl is-active --quiet lockstepd; }
switchover_units() {
	systemctl list-units --all --no-legend 'lockstep-switchover@*'
	find /etc/systemd/system -name 'lockstep-switchover@*'
}
# switchovers_tried counts the lines that the switchover units have logged.
switchovers_tried() { journalctl --sync && journalctl --quiet --no-pager --identifier lockstepctl | wc -l; }
# arm turns on the switchover unit of the primary.
arm() {
	unit=lockstep-switchover@db${primary#s}
	systemctl enable --now "$unit" 2>&1
	tried=$(switchovers_tried)
}
still_armed() {
	systemctl is-active --quiet "$unit" || fail "$1 stopped $unit"
	systemctl is-enabled --quiet "$unit" || fail "$1 disabled $unit"
	[ "$(switchovers_tried)" = "$tried" ] || fail "$1 ran the switchover"
}
disarmed() {
	[ -z "$(switchover_units)" ] || fail "$1 left $(switchover_units)"
	[ "$(switchovers_tried)" = "$tried" ] || fail "$1 ran the switchover"
}

booted() { case $(systemctl is-system-running) in running | degraded) ;; *) false ;; esac; }
eventually 60 booted
step "$(. /etc/os-release && echo "$PRETTY_NAME"), $(systemctl --version | head -1), $(mariadbd --version | sed 's/.*Ver //')"
systemctl disable --now mariadb >/dev/null 2>&1 || true
rm /bin/kill # a small system has none
files >/tmp/files.before
accounts >/tmp/accounts.before

step "three servers"
for i in 1 2 3; do
	mkdir -p /srv/s$i
	chown mysql /srv/s$i
	mariadb-install-db --no-defaults --skip-test-db --user=mysql --skip-name-resolve --force --auth-root-authentication-method=normal --datadir=/srv/s$i/data >/tmp/last 2>&1 || fail "$(tail -n 5 /tmp/last)"
	cat >/srv/s$i.cnf <<CNF
[mariadbd]
datadir=/srv/s$i/data
socket=/srv/s$i/sock
pid-file=/srv/s$i/pid
log-error=/srv/s$i/log
bind-address=127.0.0.1
port=330$i
server-id=$i
report-host=127.0.0.1
log-bin=binlog
log-slave-updates
binlog-format=ROW
gtid-strict-mode
read-only
skip-name-resolve
innodb-buffer-pool-size=16M
CNF
	systemd-run --quiet --unit=s$i /usr/sbin/mariadbd --defaults-file=/srv/s$i.cnf --user=mysql
done
for i in 1 2 3; do eventually 60 sql s$i 'SELECT 1'; done

step "installs"
dpkg -i /packages/1/*.deb
running && fail "the package started a daemon that nobody has configured"
[ -z "$(switchover_units)" ] || fail "the package turned on $(switchover_units)"
[ "$(stat -c '%U:%G %a' /etc/lockstep)" = "root:lockstep 750" ] || fail "/etc/lockstep is $(stat -c '%U:%G %a' /etc/lockstep)"
[ "$(lockstepd version)" = "$(lockstepctl version | awk '{print $NF}')" ] || fail "$(lockstepd version) and $(lockstepctl version)"
dpkg --verify lockstep
systemd-analyze verify --man=no /lib/systemd/system/lockstepd.service lockstep-switchover@db1.service
systemd-analyze security --no-pager --threshold=15 lockstepd.service | tail -1
uncompressed=$(find /usr/share/man -name 'lockstep*' ! -name '*.gz')
[ -z "$uncompressed" ] || fail "manual pages that are not compressed: $uncompressed"

step "configures: only what an operator must change"
cd /usr/share/doc/lockstep/examples
for i in 1 2 3; do echo "s|db$i.example.com|127.0.0.1:330$i|"; done |
	sed -e '/^password_env/a replication_user = "repl"\nreplication_password_file = "/etc/lockstep/replication"' -f /dev/stdin minimal.toml >/tmp/lockstep.toml
diff minimal.toml /tmp/lockstep.toml || true
echo repl-secret >/tmp/replication
install -m 0640 -g lockstep /tmp/lockstep.toml /etc/lockstep/lockstep.toml
install -m 0640 -g lockstep /tmp/replication /etc/lockstep/replication
(umask 077 && echo DB_PASSWORD=monitor-secret >/etc/lockstep/environment)
cd /
lockstepctl grants --operate --for "$(sql s1 'SELECT VERSION()')" | sed "s/'\.\.\.'/'monitor-secret'/" >/tmp/accounts.sql
mariadb --no-defaults -uroot -S /srv/s1/sock </tmp/accounts.sql
sql s1 "CREATE USER repl@'%' IDENTIFIED BY 'repl-secret'; GRANT REPLICATION SLAVE ON *.* TO repl@'%'"
sql s1 'CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY)'
for i in 2 3; do
	sql s$i "CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=3301, MASTER_USER='repl', MASTER_PASSWORD='repl-secret', MASTER_USE_GTID=slave_pos; START SLAVE"
done
sql s1 'SET GLOBAL read_only=0'

step "starts"
systemctl enable --now lockstepd 2>&1
running || fail "lockstepd does not run"
[ "$(ps -o user= -p "$(systemctl show -p MainPID --value lockstepd)")" = lockstep ] || fail "it does not run as lockstep"
eventually 60 acts
lockstepctl show monitor
lockstepctl list servers
is_up || fail "not all servers are seen running"
[ "$(lockstepctl primary)" = 127.0.0.1:3301 ] || fail "the primary is $(lockstepctl primary)"
systemctl reload lockstepd
eventually 10 was_reloaded
running || fail "it does not survive a reload"

step "without tokens, takes commands only from root, its account and its group"
useradd --system --no-user-group visitor
command_of() {
	runuser -u "$1" -- curl --silent --fail-with-body -H 'Content-Type: application/json' \
		-d '{"action": "release-locks", "dry_run": true}' http://127.0.0.1:8990/v1/clusters/main/commands
}
command_of root
command_of lockstep
runuser -u visitor -- lockstepctl list servers
command_of visitor >/tmp/last && fail "another account may send commands"
grep 'usermod -aG lockstep visitor' /tmp/last
usermod -aG lockstep visitor
command_of visitor
userdel visitor

step "a second monitor, of another site"
mkdir -p /srv/site-b
cp /usr/bin/lockstepd /srv/site-b/
{ echo '[http]'; echo 'listen = "127.0.0.1:8992"'; sed 's/^\[cluster.main\]/&\nmonitor_name = "site-b"/' /tmp/lockstep.toml; } >/srv/site-b/lockstep.toml
systemd-run --quiet --unit=site-b --setenv=DB_PASSWORD=monitor-secret /srv/site-b/lockstepd --config /srv/site-b/lockstep.toml
eventually 60 secondary_site_b

step "fails over, by an operator's command"
systemctl kill --signal=KILL s1
eventually 90 lockstepctl failover --yes
cat /tmp/last
eventually 30 lockstepctl primary
primary=s$(lockstepctl primary | sed 's/.*330//')
[ "$primary" != s1 ] || fail "s1 is still the primary"
sql $primary 'INSERT INTO app.t VALUES (1)'
systemctl reset-failed s1 || true
systemd-run --quiet --unit=s1 /usr/sbin/mariadbd --defaults-file=/srv/s1.cnf --user=mysql
eventually 60 sql s1 'SELECT 1'
eventually 60 lockstepctl rejoin db1 --yes
eventually 30 sh -c 'mariadb --no-defaults -uroot -S /srv/s1/sock -N -B -e "SELECT id FROM app.t" | grep -qx 1'
eventually 30 is_up
lockstepctl list servers

# A server is asked every 2 ms who holds the primary lock.
mariadb --no-defaults -uroot -S /srv/$primary/sock --delimiter=// <<'SQL'
SET sql_log_bin=0//
CREATE PROCEDURE app.watch(seconds INT)
BEGIN
 DECLARE start, t, last, was DATETIME(6) DEFAULT SYSDATE(6);
 DECLARE holder, former BIGINT;
 DECLARE gap, longest, apart, asked, holders BIGINT DEFAULT 0;
 DECLARE nothing INT;
 WHILE SYSDATE(6) < start + INTERVAL seconds SECOND DO
  SET holder = IS_USED_LOCK('maxscale_mariadbmonitor_master'), t = SYSDATE(6), asked = asked + 1;
  SET apart = GREATEST(apart, TIMESTAMPDIFF(MICROSECOND, was, t)), was = t;
  IF holder IS NOT NULL THEN
   SET gap = TIMESTAMPDIFF(MICROSECOND, last, t), longest = GREATEST(longest, gap), last = t;
   IF NOT holder <=> former THEN SET holders = holders + 1, former = holder; END IF;
  END IF;
  SET nothing = SLEEP(0.002);
 END WHILE;
 SET longest = GREATEST(longest, TIMESTAMPDIFF(MICROSECOND, last, t));
 SELECT longest, holders, asked, apart;
END//
SQL
# watching NAME LIMIT_MS HOLDERS COMMAND...: the longest time in which nobody holds the primary lock.
watching() {
	local what=$1 limit=$2 want=$3 longest holders asked apart
	shift 3
	sql $primary 'CALL app.watch(15)' >/tmp/watch &
	local watch=$!
	sleep 1
	"$@"
	wait $watch
	read -r longest holders asked apart </tmp/watch
	printf 'RESULT %s: primary lock not held for %d.%03d ms at most (asked %d times, %d.%03d ms apart at most), %d holders one after the other\n' \
		"$what" $((longest / 1000)) $((longest % 1000)) "$asked" $((apart / 1000)) $((apart % 1000)) "$holders"
	[ "$longest" -lt $((limit * 1000)) ] || fail "$what: more than $limit ms"
	[ "$holders" = "$want" ] || fail "$what: $holders holders, not $want"
}
upgrade() { dpkg -i /packages/2/*.deb; }

step "the switchover unit runs when it stops, unless it is masked"
eventually 60 acts
systemctl start lockstep-switchover@db1 # a replica
systemctl stop lockstep-switchover@db1
[ "$(switchovers_tried)" -gt 0 ] || fail "the unit has logged nothing"
arm
systemctl mask --now "$unit"
systemctl is-active --quiet "$unit" && fail "the masked unit is active"
systemctl unmask "$unit"
systemctl start "$unit"
still_armed "masking"

step "upgrades while it runs"
sha256sum /etc/lockstep/* >/tmp/configuration
pid=$(systemctl show -p MainPID --value lockstepd)
watching "the package is upgraded" 1000 1 upgrade
[ "$(systemctl show -p MainPID --value lockstepd)" = "$pid" ] || fail "the upgrade restarted the daemon"
sha256sum --quiet -c /tmp/configuration
systemctl is-enabled --quiet lockstepd || fail "the upgrade disabled the unit"
still_armed "the upgrade"
watching "restart beside another monitor" 1000 2 systemctl restart lockstepd
# Whichever asks first has the locks now.
someone_acts() { acts || primary_site_b; }
eventually 60 someone_acts
old=$(/srv/site-b/lockstepd version) new=$(lockstepd version)
[ "$old" != "$new" ] || fail "both versions are $old"
readlink "/proc/$(systemctl show -p MainPID --value lockstepd)/exe" | grep -v deleted || fail "the old program still runs"
if primary_site_b; then
	lockstepctl --server http://127.0.0.1:8992 release-locks --for 5s
fi
eventually 60 acts
eventually 60 secondary_site_b
# The other one looks once in 2 s.
watching "stop, another monitor takes over" 3000 2 systemctl stop lockstepd
eventually 60 primary_site_b
systemctl start lockstepd
eventually 60 follows
cp /usr/bin/lockstepd /srv/site-b/lockstepd.new && mv /srv/site-b/lockstepd.new /srv/site-b/lockstepd
systemctl stop site-b
eventually 60 acts
# With no other monitor there is nobody to hand over to: this is told, not judged.
watching "restart, no other monitor" 15000 2 systemctl restart lockstepd
eventually 60 acts
still_armed "a restart of the daemon"

step "removes: the configuration stays"
dpkg -r lockstep
disarmed "the removal"
systemctl is-active --quiet lockstepd && fail "it still runs"
[ -z "$(sql $primary "SELECT IS_USED_LOCK('maxscale_mariadbmonitor')" | grep -v NULL)" ] || fail "a lock is left"
sha256sum --quiet -c /tmp/configuration
step "purges: nothing stays"
dpkg -P lockstep
files >/tmp/files.after
diff /tmp/files.before /tmp/files.after || fail "files are left"
accounts | diff /tmp/accounts.before - || fail "accounts are left"

step "the .rpm, whose scripts run here too"
rpm -qpi /packages/1/*.rpm
rpm -qp --dump /packages/1/*.rpm | awk '{print $5, $6 ":" $7, $1}' | grep -v /doc/
rpm -i --nodeps /packages/1/*.rpm
rpm -V --nodeps lockstep
systemctl cat lockstepd >/dev/null
disarmed "the installation"
install -m 0640 -g lockstep /tmp/lockstep.toml /etc/lockstep/lockstep.toml
install -m 0640 -g lockstep /tmp/replication /etc/lockstep/replication
(umask 077 && echo DB_PASSWORD=monitor-secret >/etc/lockstep/environment)
systemctl enable --now lockstepd 2>&1
eventually 60 acts
pid=$(systemctl show -p MainPID --value lockstepd)
arm
rpm -U --nodeps /packages/2/*.rpm
still_armed "the upgrade"
[ "$(systemctl show -p MainPID --value lockstepd)" = "$pid" ] || fail "the upgrade restarted the daemon"
systemctl is-enabled --quiet lockstepd || fail "the upgrade disabled the unit"
sha256sum --quiet -c /tmp/configuration
[ "$(lockstepd version)" = "$new" ] || fail "$(lockstepd version) is installed"
rpm -e lockstep
disarmed "the removal"
running && fail "it still runs"
sha256sum --quiet -c /tmp/configuration
step "all held"
