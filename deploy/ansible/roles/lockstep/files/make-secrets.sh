#!/bin/sh
# make-secrets.sh DIR HOST ADDRESS PACKAGE creates the cluster's secrets and the host's certificate in DIR, unless they
# exist, and renews that certificate. It prints the names of the new files.
set -eu
umask 077
dir=$1 host=$2 address=$3 package=$4
mkdir -p "$dir"
new=$(mktemp -d)
trap 'rm -rf "$new"' EXIT

# random FILE BYTES [SUFFIX]
random() {
	[ ! -e "$dir/$1" ] || return 0
	text=$(od -An -v -N "$2" -tx1 /dev/urandom)
	text=$(echo "$text" | tr -d ' \t\n')
	echo "$text${3:-}" >"$dir/$1"
	echo "$1"
}

# certificate OPTION... works in an empty directory, because the host's key may be encrypted. A renewal keeps that key.
certificate() {
	ctl=$new/package/usr/bin/lockstepctl
	{ dpkg-deb -x "$package" "$new/package" && "$ctl" help certificate; } >/dev/null 2>&1 || ctl=lockstepctl
	if ! "$ctl" help certificate >/dev/null 2>&1; then
		echo "cannot run lockstepctl certificate from $package on this machine: put a current lockstepctl into the PATH" >&2
		exit 1
	fi
	"$ctl" certificate --dir "$new" --ca "$dir/ca.pem" --ca-key "$dir/ca.key" "$@" -- "$address" >/dev/null
	! cmp -s "$new/cert.pem" "$dir/$host.pem" || return 0
	# The certificate comes last, so that a run after an interruption starts again.
	[ ! -e "$new/key.pem" ] || mv "$new/key.pem" "$dir/$host.key"
	mv "$new/cert.pem" "$dir/$host.pem"
	echo "$host.pem"
}

encrypted() { grep -qs '^.ANSIBLE_VAULT;' "$@"; }

# A MySQL replica accepts 32 characters, and validation plugins want four classes of them.
random lockstep.password 14 Aa1-
random lockstep_repl.password 14 Aa1-
random cluster_id 8
random main.key 32
random operate.token 32
random read.token 32

if [ -e "$dir/$host.pem" ]; then
	if [ -e "$dir/ca.key" ] && ! encrypted "$dir/ca.pem" "$dir/$host.pem"; then
		cp "$dir/$host.pem" "$new/cert.pem"
		chmod 600 "$new/cert.pem"
		certificate --if-due
	fi
elif [ ! -e "$dir/ca.pem" ]; then
	certificate --new-ca
elif [ -e "$dir/ca.key" ]; then
	certificate
else
	echo "$dir has no ca.key to sign with: put $host.pem and $host.key there" >&2
	exit 1
fi
