#!/bin/bash
# Copies the data of one MariaDB server onto another with mariadb-backup: a
# rebuild_command for Lockstep (docs/operate/rebuild.md says what it is given and has to write).
#
# It runs on the host of lockstepd or lockstepctl prepare, and reaches both servers' hosts by ssh, as a
# user who may read the donor's data directory, and stop, start and replace that of the target:
#
#     rebuild_command = ["/usr/share/lockstep/rebuild/mariadb-backup.sh", "/etc/lockstep/rebuild.conf"]
#
# The argument is a file of shell assignments, which may be left out; what it may set,
# and to what, depending on $LOCKSTEP_TARGET and $LOCKSTEP_DONOR, is below. The data is
# copied beside that of the target while that server goes on to run; only when Lockstep
# has said "go" is it stopped and its data replaced. On both hosts mariadb-backup and
# mbstream of the servers' version are needed.
# shellcheck disable=SC2016 # the quoted scripts are expanded on the other host
set -euo pipefail

# --- What the file may set.

# The data directories, here and there. A datadir that is a mount point is fine.
datadir=/var/lib/mysql
donor_datadir=
# Whom the data is to belong to.
owner=mysql:mysql
# How the target's server is stopped and started.
stop_server='systemctl stop mariadb'
start_server='systemctl start mariadb'
# Options of mariadb-backup --backup, such as --parallel=4 or --throttle=100.
backup_options=
# yes: where there is no room for the old data and the new. The old data is deleted
# before the new is copied.
in_place=no
ssh_user=root
ssh_options=
# Runs a script of sh on a host; its standard input is that of the script.
remote() { # remote HOST SCRIPT
	# Of an option that is given twice the first counts. Without these a host that is gone is waited for.
	# shellcheck disable=SC2086 # a list of options
	ssh $ssh_options -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -- "$ssh_user@$1" "$2"
}

# ---

fail() {
	printf '%s: %s\n' "${0##*/}" "$*" >&2
	exit 1
}
for name in LOCKSTEP_OPERATION LOCKSTEP_TARGET LOCKSTEP_TARGET_ADDRESS LOCKSTEP_DONOR LOCKSTEP_DONOR_ADDRESS LOCKSTEP_DONOR_VERSION; do
	[ -n "${!name:-}" ] || fail "$name is not set: this is run by lockstepd as its rebuild_command"
done
[ "${LOCKSTEP_FLAVOR:-mariadb}" = mariadb ] || fail "$LOCKSTEP_DONOR is $LOCKSTEP_FLAVOR: this is for MariaDB"
if [ $# -gt 0 ]; then
	if [ ! -r "$1" ] || [ -d "$1" ]; then fail "$1 cannot be read"; fi
	if IFS= LC_ALL=C read -r -d '' settings <"$1"; then fail "$1 has NUL bytes, as UTF-16 has: save it as UTF-8"; fi
	# An editor may have added a byte order mark, or CR line ends.
	plain=${settings#$'\xef\xbb\xbf'}
	plain=${plain//$'\r\n'/$'\n'}
	plain=${plain//$'\r'/$'\n'}
	# shellcheck disable=SC1090 # it is the operator's
	if [ "$plain" = "$settings" ] && [ -f "$1" ]; then . "$1"; else . <(printf '%s\n' "$plain"); fi
fi
donor_datadir=${donor_datadir:-$datadir}
# Without this it would delete what is not meant.
case $datadir in
/*[!/]*) ;;
*) fail "datadir is \"$datadir\": it must be an absolute path, and not /" ;;
esac

host_of() { # host_of ADDRESS
	local host=${1%:*}
	case $1 in unix:*) host=localhost ;; esac
	host=${host#[}
	printf '%s' "${host%]}"
}
target_host=$(host_of "$LOCKSTEP_TARGET_ADDRESS")
donor_host=$(host_of "$LOCKSTEP_DONOR_ADDRESS")
quoted() { printf "'%s'" "${1//\'/\'\\\'\'}"; }
# A link would be taken for an empty directory, and the copy made where the link is.
datadir=$(remote "$target_host" "readlink -m $(quoted "$datadir")" </dev/null)

# Everything that an attempt does on the target begins with this: another one, begun
# after it, has taken its place.
work=$datadir.lockstep
staging=$work/data
[ "$in_place" = yes ] && staging=$datadir/lockstep-copy
mine="set -eu
work=$(quoted "$work") staging=$(quoted "$staging") datadir=$(quoted "$datadir") operation=$(quoted "$LOCKSTEP_OPERATION")
fail() { printf 'on %s: %s\\n' $(quoted "$LOCKSTEP_TARGET") \"\$*\" >&2; exit 1; }
mkdir -p \"\$work\"
exec 9>\"\$work/lock\"
flock -w 5 9 || fail \"another attempt is running\"
"
still_mine='[ "$(cat "$work/operation" 2>/dev/null)" = "$operation" ] || fail "another attempt was started after this one"
'
on_target() { remote "$target_host" "$mine$1"; }
on_donor() { remote "$donor_host" "set -eu
$1"; }

watcher=
unwatch() {
	on_target 'rm -f "$work/copying"' </dev/null >/dev/null 2>&1 || true
	kill "$watcher" 2>/dev/null || true
	wait "$watcher" 2>/dev/null || true
	watcher=
}
finish() {
	status=$?
	trap - EXIT TERM INT
	trap '' PIPE
	[ -z "$watcher" ] || unwatch
	if [ $status -ne 0 ] && [ "$in_place" != yes ]; then
		on_target "$still_mine"'rm -rf "$staging"' </dev/null >/dev/null 2>&1 || true
	fi
	exit $status
}
trap finish EXIT
trap 'exit 143' TERM INT
trap 'exit 141' PIPE # lockstepd is gone

# Lockstep says when the data of the target may go: it asks a majority of the servers.
may_replace() {
	local answer=
	echo ready
	read -r answer || true
	[ "$answer" = go ] || fail "lockstepd did not say that the data of $LOCKSTEP_TARGET may be replaced: it is unchanged"
}

# InnoDB and Aria lock their files: the wrong server may have been stopped, or datadir be
# that of another one.
clear_target() {
	on_target "$still_mine$stop_server"'
[ -d "$datadir" ] || fail "there is no $datadir"
in_use() {
	for file in "$datadir/ibdata1" "$datadir/aria_log_control"; do
		set -- $(stat -c "%d %i" "$file" 2>/dev/null)
		[ $# -eq 2 ] || continue
		device=$(printf "%02x:%02x" $(($1 >> 8 & 0xfff)) $(($1 & 0xff | $1 >> 12 & 0xfff00)))
		if grep -q " $device:$2 " /proc/locks; then return 0; fi
	done
	return 1
}
for second in $(seq 30); do
	in_use || break
	sleep 1
done
if in_use; then fail "a server still uses $datadir, though stop_server was run: nothing was deleted; check datadir and stop_server"; fi
rm -rf "$datadir/mysql"   # first, so that what is left is nothing that a server starts with
find "$datadir" -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +
' </dev/null
}

# mariadb-backup keeps every table open, and a session of ssh may open 1024 files by default.
open_files='for limit in 1048576 "$(ulimit -Hn)"; do if ulimit -n "$limit" 2>/dev/null; then break; fi; done
'
cnf_value() { printf '"%s"' "$(printf '%s' "$1" | sed 's/[\\"]/\\&/g')"; }
credentials() {
	echo '[client]'
	[ -z "${LOCKSTEP_USER:-}" ] || printf 'user=%s\npassword=%s\n' "$(cnf_value "$LOCKSTEP_USER")" "$(cnf_value "${LOCKSTEP_PASSWORD:-}")"
}
# The password goes through the standard input into a file that only its owner reads. One in
# ~/.my.cnf would count instead.
with_login() { # with_login SCRIPT: on the donor, with the files $cnf and $log
	credentials | on_donor "${LOCKSTEP_USER:+unset HOME}
$open_files"'
umask 077
cnf=$(mktemp) log=$(mktemp)
trap '"'rm -f \"\$cnf\" \"\$log\"'"' EXIT
cat >"$cnf"
'"$1"
}

echo phase=check
series=$(printf '%s' "$LOCKSTEP_DONOR_VERSION" | cut -d. -f1,2)
check_program="have=\$(mariadb-backup --version 2>&1) || { echo \"mariadb-backup cannot be run on \$(hostname)\" >&2; exit 1; }
case \$have in *\" $series.\"*) ;; *) echo \"on \$(hostname): \$have; the servers are $series\" >&2; exit 1 ;; esac
command -v mbstream >/dev/null || { echo \"there is no mbstream on \$(hostname)\" >&2; exit 1; }
"
# Only $datadir is replaced: files elsewhere would be those of before.
elsewhere="outside=\$(find $(quoted "$donor_datadir/") -maxdepth 2 -name '*.isl' -print -quit)
[ -z \"\$outside\" ] || { echo \"$LOCKSTEP_DONOR has a table with a DATA DIRECTORY of its own (\$outside): copy that server by hand\" >&2; exit 1; }
"
size=$(on_donor "$check_program$elsewhere
du -sk --exclude='*-bin.*' --exclude='binlog.*' --exclude='*relay*' $(quoted "$donor_datadir/") | cut -f1" </dev/null)
[ "${size:-0}" -gt 0 ] 2>/dev/null || fail "the size of $donor_datadir on $LOCKSTEP_DONOR is not known"
need=$((size + size / 10))
room=$(on_target "$check_program"'
my_print_defaults --mysqld 2>/dev/null | sed -n "s/^--innodb[-_]\(undo[-_]directory\|data[-_]home[-_]dir\)=//p" | while read -r dir; do
	case $dir in "" | .) continue ;; /*) ;; *) dir=$datadir/$dir ;; esac
	[ "$(readlink -m "$dir")" = "$datadir" ] || fail "my.cnf has the server keep files in $dir, which the copy does not replace: move them to $datadir (innodb_undo_directory, innodb_data_home_dir)"
done
rm -rf "$work/data" "$datadir/lockstep-copy"
printf "%s" "$operation" >"$work/operation"
[ -d "$datadir" ] || fail "there is no $datadir"
room() { df -Pk "$1" | tail -n 1 | tr -s " " | cut -d " " -f 4; }
# It can be a disk of its own.
left=$(room "$datadir")
[ "$left" -ge '"$size"' ] || left=$((left + $(du -sk "$datadir/" 2>/dev/null | cut -f 1)))
[ "$left" -ge '"$size"' ] || fail "the disk of $datadir has room for $left KiB without the old data, and that of the donor has '"$size"'"
room "$work"' </dev/null)
if [ "$in_place" != yes ] && [ "$room" -lt "$need" ]; then
	fail "on $LOCKSTEP_TARGET $room KiB are free beside $datadir, and the data of $LOCKSTEP_DONOR needs $need: make room, or set in_place=yes"
fi
if [ -n "${LOCKSTEP_CHECK_ONLY:-}" ]; then
	on_target 'rm -rf "$work"' </dev/null
	# Without a data directory, mariadb-backup ends after its login.
	with_login 'mariadb-backup --defaults-extra-file="$cnf" --backup --stream=mbstream --target-dir="${TMPDIR:-/tmp}" '"$backup_options"' --datadir=/dev/null/none >/dev/null 2>"$log" || true
! grep "Failed to connect" "$log" >&2' || fail "mariadb-backup cannot log in to $LOCKSTEP_DONOR: create rebuild_user there (docs/operate/rebuild.md)"
	exit 0
fi
if [ "$in_place" = yes ]; then
	may_replace
	echo phase=delete
	clear_target
fi

echo phase=copy
on_target 'mkdir -p "$staging"; chmod 700 "$staging"; : >"$work/copying"' </dev/null
{
	remote "$target_host" "while sleep 1 && [ -e $(quoted "$work/copying") ]; do du -sk $(quoted "$staging") 2>/dev/null || exit; done" </dev/null 2>/dev/null |
		while read -r used _; do
			percent=$((used * 100 / size))
			echo "percent=$((percent > 99 ? 99 : percent))"
		done
} &
watcher=$!
stream_backup() {
	with_login 'mariadb-backup --defaults-extra-file="$cnf" --backup --stream=mbstream --target-dir="${TMPDIR:-/tmp}" --datadir='"$(quoted "$donor_datadir") $backup_options"' 2>"$log" || {
	tail -n 5 "$log" >&2
	echo "on '"$LOCKSTEP_DONOR"': mariadb-backup --backup failed" >&2
	if grep -q "Failed to validate first page" "$log"; then exit 75; fi
	exit 1
}' |
		remote "$target_host" "mbstream -x -C $(quoted "$staging")"
	local statuses=("$?" "${PIPESTATUS[@]}")
	[ "${statuses[1]}" != 75 ] || return 75
	return "${statuses[0]}"
}
# At its start mariadb-backup reads the first page of each table, and gives up if the server is writing that page.
for attempt in 1 2 3; do
	stream_backup && break
	status=$?
	[ $status = 75 ] || exit $status
	[ "$attempt" != 3 ] || fail "mariadb-backup found a damaged page on $LOCKSTEP_DONOR three times: copy another server"
	on_target "$still_mine"'find "$staging" -mindepth 1 -delete' </dev/null
	sleep 1
done
unwatch

echo phase=prepare
on_target "$still_mine$open_files"'
mariadb-backup --prepare --target-dir="$staging" >"$work/prepare.log" 2>&1 || { tail -n 5 "$work/prepare.log" >&2; fail "mariadb-backup --prepare failed"; }
' </dev/null
# Two things can be wrong with the copy of a busy replica, and the target's mariadbd corrects both:
#  - Parallel appliers have prepared transactions that wait for their turn to commit. No server starts with those, so
#    they are rolled back, and replicated again later. The XA transactions of clients stay prepared.
#  - The GTID position that mariadb-backup records can lack the last commits. The table gtid_slave_pos has them.
applied=$(on_target "$still_mine$open_files"'
PATH=$PATH:/usr/sbin:/usr/libexec
unchecked() { printf "warning=the copy is used unchecked, which is not safe if the donor is a busy replica: %s\n" "$*"; exit 0; }
case $(mariadbd --version 2>/dev/null) in *" '"$series"'."*) ;; *) unchecked "there is no mariadbd '"$series"' on $(hostname)" ;; esac
open_copy() {
	mariadbd --defaults-file="$staging/backup-my.cnf" --datadir="$staging" --innodb-undo-directory="$staging" \
		--aria-log-dir-path="$work" --user="$(id -un)" --bootstrap "$@" >"$work/recover.log" 2>&1
}
rm -f "$work"/aria_log* "$staging/lockstep-applied"
# Read-only first: without a plugin for encryption or compression, a rollback could skip a table.
# Before 10.8 the server has to create the redo log, so it is only kept from rolling back.
if [ -s "$staging/ib_logfile0" ]; then open_copy --innodb-read-only; else open_copy --innodb-force-recovery=3; fi || true
if problem=$(grep "\[ERROR\]" "$work/recover.log" | grep -v -m 1 -e " prepared transactions!" -e "Aborting$"); then
	if grep -q " prepared transactions!" "$work/recover.log"; then fail "the copy needs a rollback, which is not possible ($problem): copy the primary instead"; fi
	unchecked "$problem"
fi
# Some versions exit with an error after a rollback. The next start shows whether it worked.
if grep -q " prepared transactions!" "$work/recover.log"; then open_copy --tc-heuristic-recover=ROLLBACK || true; fi
# Only an InnoDB table changes together with the data.
if [ ! -e "$staging/mysql/gtid_slave_pos.MYD" ] && [ ! -e "$staging/mysql/gtid_slave_pos.MAD" ]; then
	echo "SELECT domain_id, server_id, seq_no FROM mysql.gtid_slave_pos p
	WHERE sub_id = (SELECT MAX(sub_id) FROM mysql.gtid_slave_pos WHERE domain_id = p.domain_id) INTO OUTFILE \"./lockstep-applied\";"
fi | open_copy || { tail -n 5 "$work/recover.log" >&2; fail "mariadbd cannot recover the copy"; }
[ ! -e "$staging/lockstep-applied" ] || tr "\t" - <"$staging/lockstep-applied"
rm -f "$staging/lockstep-applied"
# The events of a primary would write as soon as the target starts.
if [ -n '"$(quoted "${LOCKSTEP_DISABLE_EVENTS:-}")"' ]; then
	echo "UPDATE mysql.event SET status = \"SLAVESIDE_DISABLED\", created = created WHERE status = \"ENABLED\";" |
		open_copy --aria-log-dir-path="$staging" || echo "warning=the copy starts with its events enabled"
fi
for table in "$staging"/mysql/gtid_slave_pos.M[AY]D "$staging"/mysql/gtid_slave_pos_*.frm; do
	[ ! -e "$table" ] || unchecked "its position is not only in the InnoDB table mysql.gtid_slave_pos"
done
' </dev/null)
sed -n '/^warning=/p' <<<"$applied"
applied=$(sed '/^warning=/d' <<<"$applied")
gtid=$(on_target 'for info in mariadb_backup_binlog_info xtrabackup_binlog_info; do
	[ ! -e "$staging/$info" ] || { printf "gtid=%s\n" "$(cut -f 3 "$staging/$info" | tr -d "\n ")"; exit; }
done' </dev/null)
[ -n "$gtid" ] || fail "the copy has no GTID position: check that $LOCKSTEP_DONOR has a binary log"
# The later GTID of each domain counts. Lengths and strings are compared, because awk would round the numbers.
printf '%s\n' "${gtid#gtid=}" "$applied" | tr , '\n' | awk -F - '
	NF == 3 && (length($3) > length(seq[$1]) || length($3) == length(seq[$1]) && $3 "" > seq[$1]) { seq[$1] = $3 ""; last[$1] = $0 }
	END { for (domain in last) position = position "," last[domain]; print "gtid=" substr(position, 2) }'

if [ "$in_place" != yes ]; then
	may_replace
	echo phase=replace
	clear_target
fi
# The directory mysql comes last: without it no server starts. With "+" find fails where mv does.
# What is moved keeps its SELinux label, with which the server may not read it.
on_target "$still_mine"'
if selinuxenabled 2>/dev/null; then chcon -R --reference="$datadir" "$staging"; fi
find "$staging" -mindepth 1 -maxdepth 1 ! -name mysql -exec mv -t "$datadir" {} +
chown -R '"$(quoted "$owner")"' "$staging/mysql"
find "$datadir" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name lockstep-copy -exec chown -R '"$(quoted "$owner")"' {} +
mv "$staging/mysql" "$datadir/"
rm -rf "$staging"
' </dev/null
echo phase=start
on_target "$still_mine"': >"$work/started"
exec 9>&- # a server that it starts itself would keep the lock
'"$start_server" </dev/null
# One with another data directory answers too, with its old data.
on_target "$still_mine"'
for second in $(seq 60); do
	if [ -n "$(find "$datadir" -maxdepth 1 -newer "$work/started" -print -quit)" ]; then
		rm -rf "$work"
		exit 0
	fi
	sleep 1
done
fail "the server that was started does not use $datadir, where the copy is: check datadir and start_server"
' </dev/null
echo phase=done
