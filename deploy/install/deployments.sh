#!/bin/bash
# Tests the documented deployments in containers.
#
#   deploy/install/deployments.sh [tutorial] [ansible] [compose]     all three by default
#
# tutorial runs the commands of docs/start/production.md on hosts with systemd, and ansible runs the role. Each does so on empty
# servers (NAME-new), and on servers that replicate (NAME-existing). compose runs the trial of docs/setup/containers.md.
# tutorial-restarts restarts the tutorial's servers and reboots its hosts: see restarts.sh. tutorial-hook and tutorial-replacement
# follow the manual's other procedures for hosts: see hosts.sh. tutorial-patching is a night of package upgrades: see patching.sh.
# FLAVOR=mysql runs that night, and no other test, with Debian's MySQL package.
# Needs root on Debian and a Docker engine, but no registry.
# DIST names a directory that 'make dist' has filled, to save the build. KEEP=1 leaves the containers of the last test.
set -euo pipefail
cd "$(dirname "$0")/../.."
. deploy/install/debian.sh
. deploy/install/restarts.sh
. deploy/install/hosts.sh
. deploy/install/patching.sh

work=$(mktemp -d "${TMPDIR:-/tmp}/lockstep-deploy.XXXXXX")
run=lockstep-deploy-$$
hosts="db1 db2 db3"
admin_password=admin-$RANDOM-secret
export COMPOSE_PROJECT_NAME=$run COMPOSE_FILE=$PWD/deploy/compose/compose.yaml COMPOSE_HTTP_TIMEOUT=300
export SERVER_IMAGE=$image MONITOR_IMAGE=$run:trial WRITE_PORT=0 READ_PORT=0 HTTP_PORT=0 # any free ports

remove_hosts() {
	for host in $hosts db4 mail; do docker rm --force --volumes "$run-$host" || true; done
	docker network rm "$run" || true
} >/dev/null 2>&1
clean_up() {
	[ -z "${KEEP:-}" ] || { say "kept the containers $run* and $work"; return; }
	docker-compose down --volumes --timeout 0 >/dev/null 2>&1 || true
	remove_hosts
	docker rmi "$MONITOR_IMAGE" ${loaded:-} >/dev/null 2>&1 || true
	rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

fail() { printf 'FAILED: %s\n' "$*" >&2; exit 1; }
on() { docker exec -i -e HOME=/root "$run-$1" "${@:2}"; }
address() { docker inspect -f '{{ range .NetworkSettings.Networks }}{{ .IPAddress }}{{ end }}' "$run-$1"; }
eventually() {
	local end=$((SECONDS + 180))
	until "$@" >"$work/last" 2>&1; do
		[ $SECONDS -lt $end ] || fail "$*: $(cat "$work/last")"
		sleep 1
	done
}

app() { on "$1" env MYSQL_PWD=app-secret "$flavor" -h "$1" -P 4006 -uapp -NBe "$2"; }
as_operator() { docker exec -e HOME=/root -w /root/setup "$run-db1" bash -ec "$1"; }

# kill_connections HOST CONDITION ignores a connection that ends by itself meanwhile.
kill_connections() {
	on "$1" "$flavor" -NBe "SELECT CONCAT('KILL ', id, ';') FROM information_schema.processlist WHERE $2" | on "$1" "$flavor" --force || true
}

# install_server HOST OPTION... installs the server's package from apt's cache.
install_server() {
	on "$1" env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${@:2}" "$flavor-server" \
		</dev/null >"$work/log" 2>&1 || fail "apt-get on $1: $(tail -n 30 "$work/log")"
}

# new_network makes a closed network. Its name server is an unused address, so that a killed host is not looked up elsewhere.
new_network() {
	remove_hosts
	docker network create --internal "$run" >/dev/null
	name_server=$(docker network inspect -f '{{ (index .IPAM.Config 0).Subnet }}' "$run" | sed 's|[0-9]*/.*|250|')
}

# empty_hosts HOST... starts freshly installed servers that an administrator can reach, by SQL and by SSH.
empty_hosts() {
	local host
	printf '[mysqld]\nbind_address = 0.0.0.0\n' >"$work/listen.cnf"
	for host; do
		boot --name "$run-$host" --hostname "$host" --network "$run" --network-alias "$host" --dns "$name_server" \
			-v /var/lib/mysql -v "$work/listen.cnf:/etc/mysql/$flavor.conf.d/z-listen.cnf:ro"
		on "$host" sh -c 'mkdir -p /root/.ssh && cat >/root/.ssh/authorized_keys' <"$work/id.pub"
	done
	for host; do
		eventually on "$host" systemctl is-active ssh
		if [ "$flavor" = mysql ]; then install_server "$host"; else use_socket "$host"; fi
		on "$host" "$flavor" <<<"CREATE USER admin IDENTIFIED BY '$admin_password'; GRANT ALL ON *.* TO admin WITH GRANT OPTION"
	done
}

create_application() {
	on db1 "$flavor" <<-SQL
		CREATE USER app IDENTIFIED BY 'app-secret'; GRANT ALL ON app.* TO app;
		CREATE DATABASE app; CREATE TABLE app.t (id INT PRIMARY KEY); INSERT INTO app.t VALUES (1);
	SQL
}

# replicate_from ADDRESS sets up ordinary replication from db1, without GTIDs.
replicate_from() {
	for host in $hosts; do
		printf '[mysqld]\nserver_id = %s\nreport_host = %s\nlog_bin = binlog\nbinlog_format = ROW\nskip_name_resolve\n' "${host#db}" "$host" |
			on "$host" sh -c 'cat >/etc/mysql/mariadb.conf.d/60-replication.cnf && systemctl restart mariadb'
	done
	on db1 mariadb -e "CREATE USER repl IDENTIFIED BY 'repl-secret'; GRANT REPLICATION SLAVE ON *.* TO repl"
	create_application
	for host in db2 db3; do
		on "$host" mariadb -e "CHANGE MASTER TO MASTER_HOST='$1', MASTER_USER='repl', MASTER_PASSWORD='repl-secret',
			MASTER_LOG_FILE='binlog.000001', MASTER_LOG_POS=4, MASTER_USE_GTID=no; START SLAVE"
		eventually on "$host" mariadb -e 'SELECT * FROM app.t'
	done
}

# failed_over_once COMMAND... requires a history with one failover, which has succeeded. COMMAND runs lockstepctl.
failed_over_once() {
	eventually failover_is_done "$@"
	cat "$work/history"
	[ "$(grep -c $'\tfailover\t' "$work/history")" = 1 ] || fail "a failover was undone or repeated"
}
failover_is_done() { "$@" history --tsv >"$work/history" && grep $'\tfailover\t' "$work/history" | grep -qw 'done'; }

# lose_primary HOST OTHER SECONDS [COMMAND] runs COMMAND, and kills the primary's host. OTHER's port must take a write in time.
lose_primary() {
	local began outage
	on "$2" lockstepctl wait ready
	[ "$(app "$2" 'INSERT INTO app.t VALUES (2); SELECT @@hostname')" = "$1" ] || fail "$1 is not the primary"
	"${4:-true}"
	began=$SECONDS
	docker kill "$run-$1" >/dev/null
	eventually app "$2" 'REPLACE INTO app.t VALUES (3)'
	outage=$((SECONDS - began))
	say "writes stopped for $outage s"
	failed_over_once on "$2" lockstepctl
	[ "$outage" -le "$3" ] || fail "the outage was longer than $3 s"
	[ "$(app "$2" 'SELECT COUNT(*) FROM app.t')" = 3 ] || fail "a row is lost"
}

# comparable removes what differs between runs: IDs, times, durations and the widths of columns.
comparable() {
	sed -E -e 's/\r//' -e 's/[0-9]{8}T[0-9]{6}[^ ]*/ID/g; s/[0-9:.]{8,}Z/TIME/g' -e 's/\b[0-9.]+(µs|ms|s)\b/SPAN/g' -e 's/[[:space:]]+/ /g; s/ $//' "$1"
}

# for_flavor PAGE prints a page without the blocks for the other server.
for_flavor() {
	local other=MySQL
	[ "$flavor" = mariadb ] || other=MariaDB
	sed -e '/^```sh$/{N;' -e "/\\n# $other\$/{" -e ':block' -e 'N;/\n```$/!bblock' -e 'd;};}' "$1"
}

# follow PAGE COMMAND... gives each sh block of a page to COMMAND, as its last argument. Each line of a text block must be in the
# output of the block before it.
follow() {
	local blocks block missing wrong=
	blocks=$(mktemp -d "$work/blocks.XXXXXX")
	for_flavor "$1" |
		awk -v dir="$blocks" '/^```/ { file = /^```(sh|text)$/ ? sprintf("%s/%03d.%s", dir, ++n, substr($0, 4)) : ""; next } file { print >file }'
	for block in "$blocks"/*; do
		if [ "${block##*.}" = sh ]; then
			sed 's/^/$ /' "$block"
			"${@:2}" "$(cat "$block")" </dev/null 2>&1 | tee "$work/output" || fail "a command of $1"
		elif missing=$(comparable "$block" | grep -vxF -e ... -f <(comparable "$work/output")); then
			wrong+=$'\n'$missing
		fi
	done
	[ -z "$wrong" ] || fail "$1 shows lines that were not printed:$wrong"
}

# trust_hosts HOST OTHER... lets the host log in to the others by SSH.
trust_hosts() {
	on "$1" sh -ec "umask 077; cat >/root/.ssh/id_ed25519; ssh-keyscan ${*:2} >>/root/.ssh/known_hosts 2>/dev/null" <"$work/id"
}

# follow_tutorial RANGE... follows parts of the tutorial, which are addresses for sed.
follow_tutorial() {
	local range
	trust_hosts db1 db1 db2 db3
	on db1 sh -ec 'umask 077; mkdir -p /root/setup; cat >/root/setup/admin.password' <<<"$admin_password"
	on db1 sh -c 'cat >/root/setup/lockstep_1.deb' <"$package"
	for range; do sed -n "/zz-lockstep.cnf/s/mariadb/$flavor/g; ${range}p" docs/start/production.md; done >"$work/production.md"
	follow "$work/production.md" as_operator
}

tutorial_cluster() {
	empty_hosts db1 db2 db3
	follow_tutorial '1,/^## 6/'
	create_application
	settle
}

test_tutorial_new() {
	empty_hosts db1 db2 db3
	start_mail_host
	follow_tutorial '1,$'
	follow docs/special/load-balancer.md as_operator
	failed_over_once on db1 lockstepctl
	as_operator 'cat read.token; sed -n 3p ca.key' >"$work/private"
	for host in $hosts; do
		! on "$host" grep -rqFf - /etc/lockstep <"$work/private" || fail "$host has the CA's key or the read token"
	done
	for host in $hosts; do
		on "$host" lockstepctl switchover --dry-run >/dev/null || fail "lockstepctl switchover does not work on $host"
	done
	say "the mail hook reports a failover"
	on db1 sh -c 'systemctl kill --signal=KILL mariadb; systemctl stop mariadb'
	eventually on mail grep '^Subject: main: failover_done ' /var/mail/all
}

silence_name_servers() {
	say "the primary's host is lost while no name server answers"
	for host in db2 db3; do
		on "$host" systemd-run --quiet --socket-property ListenDatagram=127.0.0.53:53 sleep infinity
		on "$host" sh -c "printf '%s db2\n%s db3\n' $(address db2) $(address db3) >>/etc/hosts; echo nameserver 127.0.0.53 >/etc/resolv.conf"
	done
}

adopt_servers() {
	follow_tutorial '1,/^## 4/'
	follow_section docs/special/replicating-servers.md 'Instead of step 4'
	follow_tutorial '/^## 5/,/^## 6/'
}

test_tutorial_existing() {
	empty_hosts db1 db2 db3
	replicate_from db1
	prepares_hosts adopt_servers
	follow_section docs/special/replicating-servers.md 'After step 5'
	lose_primary db1 db3 35 silence_name_servers # two lookups take 10 s each
}

# play OPTION... runs the playbook as verbosely as a user may, and keeps its output.
play() {
	local status=0
	ANSIBLE_PIPELINING=1 ANSIBLE_HOST_KEY_CHECKING=0 ANSIBLE_SSH_ARGS='-o UserKnownHostsFile=/dev/null -o ControlMaster=auto -o ControlPersist=2m' \
		ANSIBLE_TIMEOUT=120 ANSIBLE_SSH_CONTROL_PATH_DIR=$work/ansible/ssh \
		LC_ALL=C.UTF-8 ansible-playbook -i "$work/ansible/inventory.yml" "$work/ansible/lockstep.yml" -u root --private-key "$work/id" -vvv --diff "$@" \
		</dev/null >"$work/play" 2>&1 || status=$?
	cat "$work/play" >>"$work/logged"
	sed -n '/^PLAY RECAP/,$p' "$work/play"
	return $status
}
must_play() { play "$@" || fail "the playbook: $(tail -n 80 "$work/play")"; }
must_refuse() {
	if play "${@:2}" || ! grep -qF "$1" "$work/play"; then fail "it was not refused with '$1': $(tail -n 80 "$work/play")"; fi
}
must_change_nothing() {
	must_play -e lockstep_restart_servers=true
	! grep -qE ' changed=[1-9]' "$work/play" || fail "it changed something: $(grep -E '^(TASK|changed)' "$work/play")"
}

copy_role() {
	need ansible-playbook ansible-core
	rm -rf "$work/ansible"
	cp -R deploy/ansible "$work/"
	cp "$package" "$work/ansible/lockstep.deb"
	echo "$admin_password" >"$work/ansible/admin.password"
}

# inventory ENTRY... lists hosts, by name or by IP address.
inventory() {
	local entry
	for entry; do
		if [[ $entry = db? ]]; then echo "    $entry: {ansible_host: $(address "$entry")}"; else echo "    $entry:"; fi
	done | sed -e '/^    db[0-9]:/d' -e '/^  hosts:/r /dev/stdin' deploy/ansible/inventory.yml >"$work/ansible/inventory.yml"
}

# members_are NAME... compares db2's file and the cluster's own list with these voters.
members_are() {
	local list
	for list in "$(on db2 cat /etc/lockstep/lockstep.toml)" "$(on db2 lockstepctl server list)"; do
		[ "$(grep -E '^(name|votes) =' <<<"$list" | sort)" = "$(printf 'name = "%s"\n' "$@" | sort)" ] || fail "the members are not $*: $list"
	done
}

test_ansible_new() {
	local fourth began
	empty_hosts db1 db2 db3 db4
	fourth=$(address db4) began=$(date +%s.%6N)
	copy_role
	inventory db1 db2 db3
	say "one run creates the cluster"
	must_play -e lockstep_restart_servers=true
	on db1 lockstepctl wait ready
	create_application

	say "a fourth host that cannot join gets no vote"
	inventory db1 db2 db3 "$fourth"
	must_refuse 'needs a restart before it can join'
	members_are db1 db2 db3
	say "it joins once it may restart"
	must_play -e lockstep_restart_servers=true
	members_are db1 db2 db3 "$fourth"
	[ "$(on db4 mariadb -NBe 'SELECT * FROM app.t')" = 1 ] || fail "db4 lacks the data"
	for host in $hosts; do armed "$host" || fail "the switchover unit of $host is off"; done
	armed db4 "$fourth" || fail "the switchover unit of db4 is off"
	say "a further run changes nothing, and leaves a masked unit alone"
	on db3 systemctl mask --now lockstep-switchover@db3
	must_change_nothing
	for host in $hosts db4; do
		on "$host" journalctl --no-pager >>"$work/logged"
		[ "$(on "$host" journalctl -u mariadb --since "@$began" | grep -c 'Started mariadb')" = 1 ] || fail "$host was not restarted exactly once"
		[ "$host" = db1 ] || on "$host" grep -q ^server_id /etc/mysql/mariadb.conf.d/zz-lockstep.cnf || fail "$host would lose its server_id"
	done

	say "the primary's host is lost, and is removed only on request"
	lose_primary db1 db4 18
	inventory db2 db3 "$fourth"
	must_refuse 'The inventory lacks these members'
	on db2 lockstepctl ack
	must_play -e lockstep_remove_servers=db1
	members_are db2 db3 "$fourth"
	on db4 lockstepctl wait ready

	say "no secret is in the output or in a host's journal"
	! cat "$work"/ansible/admin.password "$work"/ansible/secrets/*.{password,token,key} | grep -v -e ----- | grep -qFf - "$work/logged" || fail "a secret was logged"
}

test_ansible_existing() {
	empty_hosts db1 db2 db3
	replicate_from "$(address db1)"
	copy_role
	inventory "$(address db1)" "$(address db2)" "$(address db3)"
	say "a server that only its socket unit makes reachable is refused"
	on db3 sh -c 'printf "[mysqld]\nbind-address = 127.0.0.1\n" >/etc/mysql/mariadb.conf.d/zz-local.cnf'
	must_refuse 'listens on the network only through mariadb.socket'
	on db3 rm /etc/mysql/mariadb.conf.d/zz-local.cnf
	say "the first run restarts no server"
	prepares_hosts must_play
	grep -q 'The servers have not loaded their drop-ins' "$work/play" || fail "the role does not say what remains"
	say "the run that restarts the servers also reloads a changed setting"
	must_play -e lockstep_restart_servers=true -e '{"lockstep_settings": {"lag_limit": "45s"}}'
	for host in $hosts; do
		on "$host" journalctl --no-pager | grep -c '"event":"reloaded"' >/dev/null || fail "$host has not reloaded"
	done
	say "a changed vote and a run without the secrets are refused"
	must_refuse 'changes the vote' -e '{"lockstep_server_settings": {"votes": 0}}'
	must_refuse 'configured already' -e "lockstep_secrets_dir=$work/lost"
	[ ! -e "$work/lost" ] || fail "new secrets were generated"

	say "a switchover from a host, and the loss of the primary's host"
	on db3 lockstepctl switchover "$(address db2)" --yes
	lose_primary db2 db3 18
}

test_compose() {
	need docker-compose docker-compose
	loaded=$(docker load --quiet --input "$dist"/*_"$arch"_image.tar | sed 's/.*: //')
	docker tag "$loaded" "$MONITOR_IMAGE"
	sed -n '/^docker-compose down/d; /^## A trial with Compose/,/^## The image/p' docs/setup/containers.md >"$work/trial.md"
	{
		printf 'networks: {default: {external: true, name: %s}}\nservices:\n' "$run"
		for host in $hosts prepare monitor; do echo "  $host: {dns: $name_server}"; done
	} >"$work/closed.yaml"
	COMPOSE_FILE+=:$work/closed.yaml
	follow "$work/trial.md" bash -ec
	failed_over_once docker-compose exec -T monitor lockstepctl
	[ -n "${KEEP:-}" ] || docker-compose down --volumes --timeout 0
}

arch=$(${GO:-go} env GOHOSTARCH)
dist=${DIST:-$work/dist}
debian_image
need ssh-keygen openssh-client
ssh-keygen -q -t ed25519 -N '' -f "$work/id"
if [ -z "${DIST:-}" ]; then
	say "building the package and the image"
	ARCHES=$arch PACKAGERS=deb OUT=$dist IMAGE_NAME=$run deploy/dist.sh >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; die "the build failed"; }
fi
package=$(echo "$dist"/*_"$arch".deb)
[ "$flavor" = mariadb ] || set -- tutorial-patching
[ $# -gt 0 ] || set -- tutorial ansible compose
for name; do
	tests=$(compgen -A function "test_${name//-/_}") || die "there is no test $name"
	for test in $tests; do
		say "$test"
		new_network
		"$test"
		say "$test passed after $SECONDS s"
	done
done
