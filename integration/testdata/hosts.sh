# shellcheck shell=bash
# Stands in for the hosts of the production tutorial. A host is the directory of one of the quick start's servers.

# ssh HOST COMMAND... runs the command here, with that server's paths and socket. It starts another shell, because a subshell would
# ignore set -e in a list with &&.
ssh() {
	local host=$1 script="${*:2}"
	script=${script//\/var\/lib\/mysql-files/$PWD/$host}
	script=${script//\/var\/lib\/mysql/$PWD/$host/data}
	script=${script//\/var\/backups/$PWD/$host}
	script=${script//\/etc\/mysql\/mariadb.conf.d/$host/conf.d}
	script=${script//\/etc\/mysql\/mysql.conf.d/$host/conf.d}
	host=$host bash -c ". '${BASH_SOURCE[0]}'; $script"
}

# The MySQL of the tests has no client.
mysql() { mariadb "$@"; }
mariadb() { command mariadb --no-defaults -uroot -S "$host/sock" "$@"; }
mysqld() { command mysqld --defaults-file="$PWD/$host/my.cnf" --datadir="$PWD/$host/data" "$@"; }
mariadb-backup() { command mariadb-backup --no-defaults -S "$PWD/$host/sock" --datadir="$PWD/$host/data" "$@"; }
mariadb-binlog() { command mariadb-binlog --no-defaults "$@"; }

# The test's user owns all files and runs all programs.
chown() { :; }
chgrp() { :; }
chmod() { :; }

# lockstepctl gets the file that it would find in /etc/lockstep.
lockstepctl() {
	case $1 in
	prepare | recover | server | list) command lockstepctl "$@" --config lockstep.toml ;;
	*) command lockstepctl "$@" ;;
	esac
}

# The hosts share one daemon.
systemctl() {
	local unit
	for unit in "${@:2}"; do
		case "$1 $unit" in
		*' --now') ;;
		*' --signal=KILL') ;;
		'start mariadb' | 'start mysql' | 'restart mysql') ./restart "$host" ;;
		'stop mysql') ./stop "$host" TERM ;;
		'kill mysql') ./stop "$host" KILL ;;
		'stop mariadb')
			[ -e "$host.pid" ] || continue
			mariadb-admin --no-defaults -uroot -S "$host/sock" shutdown
			while [ -e "$host.pid" ]; do sleep 0.1; done
			;;
		'start lockstepd' | 'enable lockstepd')
			[ ! -e lockstepd.pid ] || continue
			lockstepd --config lockstep.toml >>lockstepd.log 2>&1 &
			echo $! >lockstepd.pid
			;;
		'stop lockstepd' | 'disable lockstepd')
			[ -e lockstepd.pid ] || continue
			kill "$(cat lockstepd.pid)"
			while [ -e "/proc/$(cat lockstepd.pid)/cwd" ]; do sleep 0.1; done
			rm lockstepd.pid
			;;
		*) return 1 ;;
		esac
	done
}
