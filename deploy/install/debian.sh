# shellcheck shell=bash
# Sourced by the tests that need a Debian host in a container, with systemd as process 1 and a database server.
# The caller sets $work to a temporary directory. SUITE is the Debian release, and DEBIAN_MIRROR its source.
# FLAVOR is mariadb or mysql, which is also the name of the server's unit and of its client.

say() { printf '%s\n' "== $*"; }
die() { printf '%s\n' "$*" "NOTHING WAS TESTED" >&2; exit 1; }

flavor=${FLAVOR:-mariadb}
case $flavor in
mariadb) suite=${SUITE:-bookworm} server_packages=mariadb-server,mariadb-backup,rpm,python3-apt ;;
mysql) suite=${SUITE:-trixie} server_packages=python3 ;;
*) die "FLAVOR must be mariadb or mysql" ;;
esac
image=lockstep-install-test:$suite-$flavor
mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}

# need PROGRAM PACKAGE installs a missing program.
need() {
	command -v "$1" >/dev/null ||
		{ apt-get update && apt-get install -y --no-install-recommends "$2"; } >"$work/log" 2>&1 ||
		die "$1 is missing: apt-get install $2"
}

image_apt() { DEBIAN_FRONTEND=noninteractive chroot "$work/root" apt-get -y --no-install-recommends "$@"; }

# The hosts reach no mirror, so cache_mariadb and cache_mysql leave the server's package in the image.
cache_mariadb() { image_apt update && image_apt install --download-only --reinstall mariadb-server; }

# Only Debian unstable has MySQL, but its systemd does not run under cgroup v1. Each host installs mysql-server itself, so that its
# server gets a UUID of its own. SSH comes from unstable too, or apt would remove it.
cache_mysql() {
	debootstrap --download-only --variant=minbase --include=mysql-server,ssh sid "$work/sid" "$mirror" &&
		mv "$work/sid/var/cache/apt/archives" "$work/root/sid" &&
		find "$work/root/sid" -name '*.deb' -printf 'APT::Sources::With:: "/sid/%f";\n' >"$work/root/etc/apt/apt.conf.d/sid" &&
		image_apt update && image_apt install --no-remove mysql-server-core mysql-client ssh &&
		image_apt install --download-only mysql-server
}

# debian_image builds $image without a registry, unless an earlier run has left it.
debian_image() {
	local packages=systemd,systemd-sysv,dbus,procps,ca-certificates,openssh-server,openssl,curl,logrotate,$server_packages unit
	[ "$(id -u)" = 0 ] || die "debootstrap must run as root"
	docker info >/dev/null 2>&1 || die "no Docker engine answers"
	[ "$(docker image inspect -f '{{ index .Config.Labels "lockstep.packages" }}' "$image" 2>/dev/null)" != "$packages" ] || return 0
	need debootstrap debootstrap
	say "getting Debian $suite"
	debootstrap --variant=minbase --include="$packages" "$suite" "$work/root" "$mirror" >"$work/log" 2>&1 ||
		{ tail -n 20 "$work/log" >&2; die "debootstrap failed"; }
	rm -rf "$work"/root/var/cache/apt/archives/*.deb "$work"/root/etc/machine-id
	"cache_$flavor" >"$work/log" 2>&1 || { tail -n 20 "$work/log" >&2; die "$flavor-server cannot be downloaded"; }
	# Units that would change the machine, or need what a container has not.
	for unit in systemd-sysctl.service systemd-modules-load.service systemd-udevd.service systemd-udev-trigger.service \
		systemd-random-seed.service systemd-firstboot.service systemd-logind.service getty.target console-getty.service; do
		ln -sf /dev/null "$work/root/etc/systemd/system/$unit"
	done
	tar -C "$work/root" --numeric-owner -cf - . |
		docker import --change "LABEL lockstep.packages=$packages" - "$image" >/dev/null
	rm -rf "$work/root"
}

# boot OPTION... starts a host, with further options of docker run. Systemd writes to its own part of
# /sys/fs/cgroup, and the limits of the units need namespaces.
boot() {
	docker run -d --cap-add SYS_ADMIN --cap-add SYS_PTRACE --security-opt seccomp=unconfined --security-opt systempaths=unconfined \
		--stop-signal SIGRTMIN+3 --cgroupns=private --tmpfs /run --tmpfs /run/lock --tmpfs /tmp \
		-e container=docker -e PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@" "$image" /sbin/init >/dev/null
}
