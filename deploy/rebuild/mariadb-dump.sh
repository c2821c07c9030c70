#!/bin/bash
# Runs Lockstep's dump of a MariaDB server as a rebuild_command, with settings of your own (docs/operate/rebuild.md).
# Without a rebuild_command, lockstepd makes the same copy with the defaults.
#
#     rebuild_command = ["/usr/share/lockstep/rebuild/mariadb-dump.sh", "/etc/lockstep/rebuild.conf"]
#
# rebuild_user needs ALL PRIVILEGES ON *.* on both servers. The optional argument is a file of shell assignments.
# With LOCKSTEP_CHECK_ONLY, it tries the definitions and copies nothing.
set -euo pipefail

# --- What the file may set.

# The directory that holds the dump while the script runs.
dump_dir=${TMPDIR:-/var/tmp}
# TLS options as for the mariadb client, such as --ssl-ca=FILE --ssl-verify-server-cert.
client_options=
# How long the donor's writes may wait each time that the script tries to get the read lock.
lock_wait_seconds=1
# The donor releases its locks if the script is silent for this long.
silence_seconds=60

# ---

fail() {
	printf '%s: %s\n' "${0##*/}" "$*" >&2
	exit 1
}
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
PATH=${LOCKSTEP_PROGRAM_DIR:+$LOCKSTEP_PROGRAM_DIR:}$PATH
command -v lockstepctl >/dev/null || fail "lockstepctl is neither beside lockstepd nor in PATH: install it, or remove rebuild_command"
# shellcheck disable=SC2086 # a list of options
exec lockstepctl mariadb-dump --dump-dir "$dump_dir" --lock-wait "$((lock_wait_seconds))s" --silence "$((silence_seconds))s" -- $client_options
