#!/bin/sh
# A restart_command: kills a database server and starts it again, with systemd over SSH. See docs/operate/healing.md.
#
#     restart_command = ["/usr/share/lockstep/heal/restart-over-ssh.sh", "mariadb", "-F", "/etc/lockstep/ssh_config"]
set -eu

fail() {
	echo "$1" >&2
	exit 2
}

unit=${1:-}
case $unit in
'' | -* | *[!A-Za-z0-9@._-]*) fail "usage: $0 UNIT [SSH OPTION]...; UNIT is a systemd unit such as mariadb" ;;
esac
shift

case ${LOCKSTEP_ADDRESS:-} in
'' | unix:*) fail "LOCKSTEP_ADDRESS must be the HOST:PORT of the server" ;;
esac
host=${LOCKSTEP_ADDRESS%:*}
host=${host#\[}
host=${host%\]}

# SIGKILL, because a clean shutdown commits the stuck transactions. Then "restart", because "start" does nothing
# if systemd has not noticed the exit yet.
exec ssh "$@" -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=10 -- "$host" \
	"sudo -n systemctl kill --signal=SIGKILL $unit && sudo -n systemctl restart $unit"
