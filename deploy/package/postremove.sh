#!/bin/sh
# The configuration and the account stay until the package is purged; an .rpm knows
# no purge.
set -e
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	case "$1" in
	# The unit's file is gone by now, and with it the command that switches over.
	remove | 0) systemctl stop 'lockstep-switchover@*.service' || true ;;
	esac
fi
if [ "$1" = purge ]; then
	rm -rf /etc/lockstep
	# Only if it is empty: saved transactions can be the only copy.
	rmdir /var/lib/lockstep 2>/dev/null || true
	if getent passwd lockstep >/dev/null; then
		userdel lockstep
	fi
	if getent group lockstep >/dev/null; then
		groupdel lockstep
	fi
fi
