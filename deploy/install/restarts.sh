# shellcheck shell=bash disable=SC2154 # the variables are those of deployments.sh
# Sourced by deployments.sh: tests lockstep-switchover@.service with real restarts and reboots.

# armed HOST [SERVER] is true if the host would switch over before its server stops.
armed() {
	local unit=lockstep-switchover@${2:-$1}
	on "$1" systemctl is-enabled --quiet "$unit" && on "$1" systemctl is-active --quiet "$unit"
}

primary_host() { app db3 'SELECT @@hostname'; }
other_than() { if [ "$1" = db3 ]; then echo db2; else echo db3; fi; }

# moves prints the switchovers and failovers in the history.
moves() { on db3 lockstepctl history --tsv | awk -F '\t' '/\t(switchover|failover)\t/' | sort; }

# settle waits until all servers replicate, the cluster could fail over, and each host has an active switchover unit.
settle() {
	local host
	for host in $hosts; do eventually on "$host" systemctl is-active --quiet "$flavor" mariadb@shop; done
	eventually on db3 lockstepctl wait primary-monitor
	eventually on db3 lockstepctl wait healthy
	eventually on db3 lockstepctl wait ready
	for host in $hosts; do eventually armed "$host"; done
}

# start_writer HOST inserts rows through the host's write port. It notes the ID and the time of each confirmed row, and each error.
start_writer() {
	app "$1" 'CREATE TABLE IF NOT EXISTS app.written (id BIGINT PRIMARY KEY)'
	: >"$work/confirmed"
	# shellcheck disable=SC2016 # the host expands the variables
	on "$1" sh -c 'touch /run/write
		while [ -e /run/write ]; do
			id=$(date +%s%3N)
			MYSQL_PWD=app-secret "$1" -h "$0" -P 4006 -uapp -e "INSERT INTO app.written VALUES ($id)" && echo "$id $(date +%s%3N)"
			sleep 0.02
		done' "$1" "$flavor" </dev/null >>"$work/confirmed" 2>"$work/errors" &
	writer=$!
	eventually test -s "$work/confirmed"
}

# stop_writer HOST requires every confirmed row on the primary.
stop_writer() {
	local lost
	on "$1" rm -f /run/write
	wait "$writer" || true # a reboot kills the writer
	awk '{ if (NR > 1 && $2 - last > pause) pause = $2 - last; last = $2 }
		END { printf "== %d rows, and the longest pause was %d ms\n", NR, pause }' "$work/confirmed"
	lost=$(comm -23 <(cut -d ' ' -f 1 "$work/confirmed" | sort) <(app "$1" 'SELECT id FROM app.written' | sort))
	[ -z "$lost" ] || fail "confirmed rows are lost: $lost"
}

# moves_primary HOST COMMAND... requires that COMMAND causes one switchover from the host, and no error for a writer on another host.
moves_primary() {
	local before new other
	other=$(other_than "$1")
	before=$(moves)
	start_writer "$other"
	"${@:2}"
	settle
	stop_writer "$other"
	new=$(comm -13 <(echo "$before") <(moves))
	echo "$new"
	[[ $new = *$'\tswitchover\t'*$'\tdone\t'* && $new != *$'\n'* ]] || fail "the history must gain one switchover, and no failover"
	[ "$(primary_host)" != "$1" ] || fail "$1 is still the primary"
	[ ! -s "$work/errors" ] || fail "the writer got errors: $(cat "$work/errors")"
}

# keeps_primary COMMAND... requires that COMMAND causes neither a switchover nor a failover.
keeps_primary() {
	local before was
	before=$(moves) was=$(primary_host)
	"$@"
	settle
	[[ $(moves) = "$before" && $(primary_host) = "$was" ]] || fail "the primary has moved: $(moves)"
}

# reboot_hosts HOST... lets systemd shut the hosts down, at the same moment. Their containers then exit, and start after $away seconds.
reboot_hosts() {
	local host at=$(($(date +%s) + 3))
	# systemctl complains that logind is masked, and then asks systemd itself.
	for host; do on "$host" sh -c "while [ \$(date +%s) -lt $at ]; do sleep 0.05; done; systemctl reboot 2>/dev/null" & done
	for host; do timeout 300 docker wait "$run-$host" >/dev/null || fail "$host has not shut down"; done
	say "the shutdown took $(($(date +%s) - at)) s"
	sleep "${away:-0}"
	for host; do docker start "$run-$host" >/dev/null; done
}

# held_at_most HOST SECONDS limits the time for which the switchover unit last held up the host's server.
held_at_most() {
	local held
	held=$(on "$1" systemctl show --value -p ActiveExitTimestampMonotonic -p InactiveEnterTimestampMonotonic "lockstep-switchover@$1" |
		awk 'NR == 1 { began = $1 } NR == 2 { printf "%d", ($1 - began) / 1000 }')
	say "the unit held $1 for $held ms"
	((held > 0 && held <= $2 * 1000)) || fail "the limit is $2 s: $(on "$1" journalctl -n 20 -u "lockstep-switchover@$1")"
}

stop_and_start() { on "$1" sh -c 'systemctl stop mariadb && systemctl start mariadb'; }

restart_in_pause() {
	eventually on "$1" lockstepctl pause
	on "$1" systemctl restart mariadb
	held_at_most "$1" 15
	eventually on "$1" lockstepctl resume
}

restart_without_daemons() {
	local host
	for host in $hosts; do on "$host" systemctl stop lockstepd; done
	on "$1" systemctl restart mariadb
	held_at_most "$1" 15
	on "$1" journalctl --no-pager -n 3 --identifier lockstepctl
	for host in $hosts; do on "$host" systemctl start lockstepd; done
}

# crash HOST kills the server, and waits until systemd has started it again.
crash() {
	local restarts
	restarts=$(on "$1" systemctl show -p NRestarts mariadb)
	on "$1" systemctl kill --signal=KILL mariadb
	eventually on "$1" sh -c "[ \$(systemctl show -p NRestarts mariadb) != $restarts ] && systemctl is-active mariadb"
	eventually armed "$1"
	held_at_most "$1" 15
}

test_tutorial_restarts() {
	local host name
	tutorial_cluster

	say "the primary's server restarts"
	moves_primary db1 on db1 systemctl restart mariadb
	say "the primary's host reboots"
	host=$(primary_host)
	moves_primary "$host" reboot_hosts "$host"
	say "the primary's server stops and starts"
	host=$(primary_host)
	moves_primary "$host" stop_and_start "$host"
	for name in mysql mysqld; do
		say "the primary's server restarts as $name"
		host=$(primary_host)
		moves_primary "$host" on "$host" systemctl restart "$name"
	done
	say "the unit adds no switchover to a rolling restart"
	# shellcheck disable=SC2016 # rolling sets the variable
	moves_primary "$(primary_host)" on db1 lockstepctl rolling --yes -- sh -c 'ssh -n "${LOCKSTEP_ADDRESS%:*}" systemctl restart mariadb'

	host=$(primary_host)
	say "a replica's server restarts"
	keeps_primary on "$(other_than "$host")" systemctl restart mariadb
	say "the daemon on the primary's host restarts"
	keeps_primary on "$host" systemctl restart lockstepd
	say "the primary's server restarts during a pause"
	keeps_primary restart_in_pause "$host"
	say "the primary's server restarts while no daemon runs"
	keeps_primary restart_without_daemons "$host"

	say "the primary's server crashes"
	crash "$host"
	eventually on db3 lockstepctl wait replica "$host"
	failed_over_once on db3 lockstepctl
	say "the next primary crashes too, while failovers wait for an ack"
	crash "$(primary_host)"
	eventually on db3 lockstepctl ack
	settle

	say "all hosts reboot at once"
	host=$(other_than "$(primary_host)")
	start_writer "$host"
	reboot_hosts db1 db2 db3
	settle
	stop_writer "$host"
	app "$host" 'INSERT INTO app.t VALUES (2)'
	moves
}
