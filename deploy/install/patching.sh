# shellcheck shell=bash disable=SC2154 # the variables are those of deployments.sh
# Sourced by deployments.sh: a night of automatic patching, which must need nobody.

# blocks PAGE HEADING LANGUAGE prints the code in a section of a page, without its subsections.
blocks() { for_flavor "$1" | sed -n "/^## $2\$/,/^##/p" | sed -n "/^\`\`\`$3\$/,/^\`\`\`/{/^\`\`\`/!p}"; }

# start_mail_host starts the tutorial's mail server, which keeps all mails.
start_mail_host() {
	docker run -d --name "$run-mail" --network "$run" --network-alias mail.example.com \
		-v "$PWD/deploy/install/mail-server.sh:/mail-server:ro" "$image" \
		sh -c 'touch /var/mail/all; exec systemd-socket-activate --listen 0.0.0.0:25 --accept --inetd /mail-server' >/dev/null
}

# backup_script prints the manual's recipe for MariaDB, and a dump with a global read lock for MySQL.
backup_script() {
	if [ "$flavor" = mariadb ]; then
		blocks docs/operate/backups.md 'Taking a backup' sh
	else
		echo 'mysqldump --single-transaction --source-data --databases app >backup.sql'
	fi
}
back_up() { as_operator "$(backup_script)" >"$work/log" 2>&1 || fail "the backup: $(tail "$work/log")"; }

# job HOST NAME SCRIPT repeats a script until stop_jobs, whether or not it succeeds.
job() {
	on "$1" sh -c "cat >/root/$2.sh" <<<"$3"
	on "$1" systemd-run --quiet --collect --unit "job-$2" -p WorkingDirectory=/root -p Restart=always -p RestartSec=3 bash "$2.sh"
}
runs_statement() { [ -n "$(on "$1" "$flavor" -NBe "SELECT id FROM information_schema.processlist WHERE info LIKE '$2'")" ]; }

# start_jobs HOST OTHER starts a write that outlasts the stop hook, a slow dump of the host's server, and backups. They run on OTHER.
start_jobs() {
	job "$2" batch "$flavor -h $2 -P 4006 -uapp -papp-secret -e 'UPDATE app.batch SET n = n + 1 WHERE SLEEP(1) = 0'"
	job "$2" dump "mysqldump -h $1 -uadmin -p$admin_password --single-transaction --where 'SLEEP(1) = 0' app batch >/dev/null"
	job "$2" backup "$(backup_script)"
	eventually runs_statement "$(primary_host)" 'UPDATE app.batch%'
	eventually runs_statement "$1" 'SELECT /*%batch%'
}

# A statement outlives its client.
stop_jobs() {
	local host
	on "$1" systemctl stop 'job-*'
	for host in $hosts; do kill_connections "$host" "info RLIKE 'SLEEP[(]'"; done
}

# reinstall HOST runs the package's scripts as an upgrade does.
reinstall() {
	local before
	before=$(on "$1" systemctl show -p InvocationID "$flavor")
	install_server "$1" --reinstall
	[ "$(on "$1" systemctl show -p InvocationID "$flavor")" != "$before" ] || fail "the package has not restarted the server of $1"
}

# A container would be back sooner than any machine.
reboot_slowly() { away=60 reboot_hosts "$1"; }

# mails prints the mails so far, with decoded bodies.
mails() {
	on mail cat /var/mail/all |
		awk '/^\.$/ { close("base64 -d"); body = 0 } body { print | "base64 -d"; next } { print; fflush() } /^$/ { body = 1 }'
}

needed_nobody() {
	local sent
	sent=$(mails)
	[ -z "$sent" ] || fail "mail was sent: $sent"
	[[ $(moves) != *$'\tfailover\t'* ]] || fail "there was a failover: $(moves)"
}

# patch_host HOST STEP... runs the steps without a break, beside the jobs and a writer.
patch_host() {
	local other step
	say "$1: ${*:2}, while $(primary_host) is the primary"
	other=$(other_than "$1")
	start_writer "$other"
	start_jobs "$1" "$other"
	for step in "${@:2}"; do "$step" "$1"; done
	on "$other" lockstepctl wait ready || fail "$(on "$other" lockstepctl explain)"
	stop_jobs "$other"
	settle
	stop_writer "$other"
	needed_nobody
}

rotate_logs() {
	local host
	for host in $hosts; do on "$host" sh -c "logrotate --force /etc/logrotate.d/$flavor*"; done
}

has_rows() { [ "$(on "$1" "$flavor" -NBe "$checksums")" = "$(app db3 "$checksums")" ]; }
checksums='CHECKSUM TABLE app.t, app.written, app.batch'

# reports_a_fault shows that the night's silence was not that of a broken hook.
reports_a_fault() {
	local replica since
	replica=$(other_than "$(primary_host)") since=@$(date +%s)
	on "$replica" "$flavor" -e 'STOP REPLICA SQL_THREAD'
	eventually on mail grep "^Subject: .* alarm $replica - .*$replica" /var/mail/all
	eventually on db1 sh -c "journalctl -u lockstepd -p warning --since $since | grep '\"level\":\"warn\".*$replica'"
	! on db1 sh -c "journalctl -u lockstepd -p warning | grep '\"level\":\"info\"'" || fail "the journal takes these lines for warnings"
	on "$replica" "$flavor" -e 'START REPLICA SQL_THREAD'
	eventually on mail grep "^Subject: .* all_clear $replica - Resolved: " /var/mail/all
	sleep 30 # for the mails of other daemons
	[ "$(on mail grep -c ^Subject: /var/mail/all)" = 2 ] || fail "not just one alarm and one all-clear: $(mails)"
}

test_tutorial_patching() {
	local host
	tutorial_cluster
	app db1 "CREATE TABLE app.batch (id INT PRIMARY KEY, n INT DEFAULT 0); INSERT INTO app.batch (id) VALUES $(seq -s , -f '(%g)' 120)"
	for host in db2 db3; do trust_hosts "$host" db1 db2 db3; done
	start_mail_host
	follow_section docs/start/production.md '8. Get mail'

	patch_host db1 reinstall reboot_slowly
	patch_host db2 reinstall reboot_slowly
	say "the package's logrotate job runs on all hosts"
	keeps_primary rotate_logs
	# Reinstalling moves the primary away, so no primary has rebooted yet.
	patch_host db3 reinstall
	on db3 lockstepctl switchover db3 >/dev/null
	settle
	back_up
	patch_host db3 reboot_slowly

	say "the morning after"
	back_up
	for host in $hosts; do eventually has_rows "$host"; done
	eventually on db1 lockstepctl status
	needed_nobody
	moves
	reports_a_fault
	settle
}
