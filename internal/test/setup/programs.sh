#!/bin/sh
# Gets the programs besides MariaDB that tests run against: MySQL, and the outputs
# and the web page are tested with the real ones. Without root or apt-get it says
# which tests are skipped.
#
# Consul is in Debian bullseye only, and of Prometheus only promtool is wanted: these
# programs are put into the cache directory, ~/.cache/lockstep/programs or below
# XDG_CACHE_HOME. Nothing else of them is installed.
set -eu
# shellcheck source=mirror.sh
. "$(dirname "$0")/mirror.sh"

say() { printf 'setup: %s\n' "$*"; }

missing=
want() { # want PACKAGE PROGRAM...
	package=$1
	shift
	for name in "$@"; do
		if command -v "$name" >/dev/null 2>&1; then
			return
		fi
	done
	missing="$missing $package"
}
want haproxy haproxy
want etcd-server etcd
want sqlite3 sqlite3
want mariadb-backup mariadb-backup
want chromium chromium chromium-browser google-chrome
want iproute2 ip
want iputils-arping arping
want iputils-ping ping
want bind9 named
want bind9-dnsutils nsupdate
want openssl openssl
want openssh-server /usr/sbin/sshd
want openssh-client ssh
want nftables nft
want strace strace
want systemd systemd-analyze
want default-jre-headless java
[ -e /usr/share/java/zookeeper.jar ] || missing="$missing libzookeeper-java"
/usr/bin/python3 -c "import pymysql" 2>/dev/null || missing="$missing python3-pymysql"
missing=${missing# }

cache=${XDG_CACHE_HOME:-${HOME:?HOME is not set}/.cache}/lockstep/programs

download_consul() { # see from_debian
	mkdir -p lists/partial archives/partial
	: >status
	echo "deb [signed-by=$2 check-valid-until=$3] $1 bullseye main" >sources
	set -- -q -o Dir::Etc::SourceList="$PWD/sources" -o Dir::Etc::SourceParts=/dev/null -o Dir::State="$PWD" \
		-o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" -o APT::Sandbox::User=
	apt-get "$@" update && apt-get "$@" download consul && dpkg-deb -x consul_*.deb root
}

get_consul() {
	if command -v consul >/dev/null 2>&1 || [ -x "$cache/consul" ]; then
		return 0
	fi
	if ! command -v apt-get >/dev/null 2>&1 || [ ! -e "$debian_keys" ]; then
		say "there is no consul: the tests that need it are skipped"
		return 0
	fi
	say "fetching Consul out of Debian bullseye to $cache (30 MB)"
	mkdir -p "$cache"
	work=$(mktemp -d "$cache/.new.XXXXXX")
	if from_debian bullseye "$work" download_consul; then
		mv "$work/packages/root/usr/bin/consul" "$cache/consul"
	fi
	rm -rf "$work"
	[ -x "$cache/consul" ] || {
		say "Consul could not be had; set MIRROR or ARCHIVE_MIRROR, or put a program of that name into $cache or the PATH" >&2
		return 1
	}
}
get_consul

get_promtool() {
	if command -v promtool >/dev/null 2>&1 || [ -x "$cache/promtool" ]; then
		return 0
	fi
	if ! command -v apt-get >/dev/null 2>&1; then
		say "there is no promtool: the test of the alerts is skipped"
		return 0
	fi
	say "fetching promtool out of the package prometheus to $cache (50 MB)"
	mkdir -p "$cache"
	work=$(mktemp -d "$cache/.new.XXXXXX")
	if (cd "$work" && { apt-get -q download prometheus || { apt-get -q update && apt-get -q download prometheus; }; } &&
		dpkg-deb -x prometheus_*.deb root) >"$work/log" 2>&1; then
		mv "$work/root/usr/bin/promtool" "$cache/promtool"
	else
		tail -n 10 "$work/log" >&2
	fi
	rm -rf "$work"
	[ -x "$cache/promtool" ] || {
		say "promtool could not be had; put a program of that name into $cache or the PATH" >&2
		[ "$(id -u)" != 0 ] # who is not root may have no lists of packages: the test is skipped
	}
}
get_promtool

# MySQL, and the MariaDB versions of the upgrade tests, are unpacked beside what is installed, which needs root.
if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null 2>&1; then
	"$(dirname "$0")/setup.sh" mysql-9.7
	"$(dirname "$0")/setup.sh" 10.5 11.8
else
	say "only root on Debian or Ubuntu can install MySQL and MariaDB 10.5 and 11.8: if they are missing, their tests are skipped"
fi
[ -n "$missing" ] || exit 0

if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null 2>&1; then
	say "not installed: $missing; the tests that need them are skipped (sudo apt-get install $missing)"
	exit 0
fi
say "installing what tests run against, with apt-get: $missing"
log=$(mktemp)
made_policy=
trap 'rm -f "$log" $made_policy' EXIT
trap 'exit 130' INT TERM
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ] && [ ! -L "$policy" ]; then
	say "the packages' services are not started (by a temporary $policy)"
	made_policy=$policy
	printf '#!/bin/sh\nexit 101\n' >"$policy"
	chmod 755 "$policy"
fi
export DEBIAN_FRONTEND=noninteractive
# shellcheck disable=SC2086 # a list of packages
{ apt-get update -q && apt-get install -q -y --no-install-recommends $missing; } >"$log" 2>&1 || {
	tail -n 20 "$log" >&2
	say "apt-get could not install $missing; do it by hand, or run 'go test' without them" >&2
	exit 1
}
# Nor do they start with the machine.
for package in $missing; do
	case $package in
	haproxy) services=haproxy.service ;;
	etcd-server) services=etcd.service ;;
	bind9) services=named.service ;;
	openssh-server) services='ssh.service ssh.socket' ;;
	*) continue ;;
	esac
	if command -v systemctl >/dev/null 2>&1; then
		# shellcheck disable=SC2086 # a list of services
		systemctl disable $services >/dev/null 2>&1 || true
	fi
done
