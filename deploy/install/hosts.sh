# shellcheck shell=bash disable=SC2154 # the variables are those of deployments.sh
# Sourced by deployments.sh: tests what the manual and the role do to a host.

# use_socket HOST runs the server as the packages do that enable its socket units. Debian 12 has no extra socket.
use_socket() {
	eventually on "$1" systemctl is-active mariadb
	on "$1" sh -ec 'systemctl stop --quiet mariadb
		systemctl enable --quiet --now mariadb.socket
		[ ! -e /lib/systemd/system/mariadb-extra.socket ] || systemctl enable --quiet --now mariadb-extra.socket
		systemctl start mariadb'
}

server_processes() {
	local host
	for host in $hosts; do on "$host" systemctl show -p MainPID mariadb; done
}

# upgrades_at HOST TIME requires that this is the host's only time for automatic upgrades.
upgrades_at() {
	local timer
	timer=$(on "$1" systemctl show --value -p TimersCalendar -p RandomizedDelayUSec -p Persistent apt-daily-upgrade.timer | sed 's/ ;.*//')
	[ "$timer" = "{ OnCalendar=*-*-* $2:00 UTC"$'\n0\nno' ] || fail "the timer of $1: $timer"
}

# prepares_hosts COMMAND... requires that COMMAND masks the sockets and staggers the upgrades, but starts and stops nothing else.
prepares_hosts() {
	local before host unit
	on db2 systemctl disable --quiet --now apt-daily-upgrade.timer
	before=$(server_processes)
	"$@"
	[ "$(server_processes)" = "$before" ] || fail "a server was restarted"
	for host in $hosts; do
		for unit in mariadb.socket $(on "$host" find /lib/systemd/system -name mariadb-extra.socket -printf %f); do
			[ "$(on "$host" systemctl show --value -p LoadState -p ActiveState "$unit")" = $'masked\ninactive' ] || fail "$host has $unit"
		done
		upgrades_at "$host" "0$((3 + ${host#db})):00"
	done
	on db1 systemctl is-active --quiet apt-daily-upgrade.timer || fail "the upgrades of db1 were turned off"
	! on db2 systemctl is-active --quiet apt-daily-upgrade.timer || fail "the upgrades of db2 were turned on"
}

# follow_section PAGE HEADING follows a page from a heading to the next one.
follow_section() {
	sed -n "/^##* $2\$/,/^##/p" "$1" | sed 's/-u admin -p /-u admin --password-file admin.password /' >"$work/section.md"
	grep -q '^```sh' "$work/section.md" || fail "$1 has no commands under $2"
	follow "$work/section.md" as_operator
}

# become_instance runs db1's server as mariadb@shop, with the same data and options.
become_instance() {
	on db1 sh -e <<-'SH'
		systemctl disable --quiet --now mariadb
		mkdir /etc/systemd/system/mariadb@shop.service.d
		printf '[Service]\nEnvironment=MYSQLD_MULTI_INSTANCE=\n' >/etc/systemd/system/mariadb@shop.service.d/same-data.conf
		systemctl enable --quiet --now mariadb@shop
	SH
}

test_tutorial_hook() {
	tutorial_cluster
	say "the check fails if only the shell can reach the monitors"
	on db1 sh -c 'mkdir -p ~/.config && cp -a /etc/lockstep ~/.config/ && rm /etc/lockstep/lockstepctl.toml'
	on db1 lockstepctl switchover --from db1 --dry-run >/dev/null
	! (follow_section docs/operate/maintenance.md 'Checking the stop hook') 2>/dev/null || fail "the check has passed"
	on db1 sh -c 'cp -a ~/.config/lockstep/lockstepctl.toml /etc/lockstep/ && rm -r ~/.config'
	follow_section docs/operate/maintenance.md 'Checking the stop hook'

	say "the primary's server is an instance"
	become_instance
	follow_section docs/special/stop-hook.md 'A server with another unit'
	settle
	on db1 lockstepctl switchover db1 >/dev/null
	moves_primary db1 on db1 systemctl restart mariadb@shop
	on db1 lockstepctl switchover db1 >/dev/null
	moves_primary db1 reboot_hosts db1
}

served_certificate() { on db1 sh -c "openssl s_client -connect $1:8990 </dev/null 2>/dev/null | openssl x509 -noout -serial"; }
serves_other_than() { [[ $(served_certificate "$1") = serial=* && $(served_certificate "$1") != "$2" ]]; }

test_tutorial_replacement() {
	local before host
	tutorial_cluster
	say "db3 is restored from a backup that was taken while it was the primary"
	on db1 lockstepctl switchover db3 >/dev/null
	settle
	back_up
	app db1 'INSERT INTO app.t VALUES (2)'
	on db1 lockstepctl switchover db1 >/dev/null
	follow_section docs/operate/backups.md 'Restoring a server'
	settle
	[ "$(on db3 mariadb -NBe 'SELECT COUNT(*) FROM app.t')" = 2 ] || fail "db3 lacks a row"

	say "the certificate is renewed"
	before=$(served_certificate db2)
	follow_section docs/operate/certificates.md 'The certificate of init'
	eventually serves_other_than db2 "$before"
	for host in $hosts; do on db1 lockstepctl wait ready --server "https://$host:8990"; done

	say "db3 is lost, and db4 replaces it"
	empty_hosts db4
	trust_hosts db1 db4
	docker kill "$run-db3" >/dev/null
	follow_section docs/operate/topology.md 'Replace a host'
	members_are db1 db2 db4
	upgrades_at db4 06:00
	armed db4 || fail "the switchover unit of db4 is off"

	say "a stop hook reaches the new monitor"
	for host in db1 db2; do on "$host" systemctl stop lockstepd; done
	on db4 lockstepctl wait primary-monitor
	for host in db1 db2; do on "$host" systemctl start lockstepd; done
	on db1 systemctl restart mariadb
	on db1 lockstepctl wait replica db1
	on db1 lockstepctl wait ready
	[[ $(on db1 lockstepctl history) != *failover* ]] || fail "the restart has caused a failover"
}
