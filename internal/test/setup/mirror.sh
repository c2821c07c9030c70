# shellcheck shell=sh
# Sourced by the scripts that fetch packages of another Debian release. Environment:
#   MIRROR          Debian mirror (default: http://deb.debian.org/debian)
#   ARCHIVE_MIRROR  where a release goes after its end (default: http://archive.debian.org/debian)

debian_keys=/usr/share/keyrings/debian-archive-keyring.gpg
removed_keys=/usr/share/keyrings/debian-archive-removed-keys.gpg

# from_debian SUITE DIR FETCH calls FETCH MIRROR KEYRING CHECK_EXPIRY, in an empty DIR/packages, until a mirror has served it.
# It tries the whole download, because a mirror can drop a release's packages before its index.
from_debian() {
	try_mirror "$@" "${MIRROR:-http://deb.debian.org/debian}" "$debian_keys" true && return
	[ "$1" = bullseye ] || return 1
	# Nobody signs an archived release again: its index may expire, and its keys leave the current keyring.
	cat "$debian_keys" "$removed_keys" >"$2/keys.gpg" || return
	try_mirror "$@" "${ARCHIVE_MIRROR:-http://archive.debian.org/debian}" "$2/keys.gpg" false && rm "$2/keys.gpg"
}

try_mirror() (
	suite=$1 packages_dir=$2/packages fetch=$3
	shift 3
	echo "setup: asking $1 for Debian $suite" >&2
	rm -rf "$packages_dir" && mkdir "$packages_dir" && cd "$packages_dir" || exit
	output=$("$fetch" "$@" 2>&1) && exit
	printf '%s\n' "$output" | tail -n 10 >&2
	exit 1
)
