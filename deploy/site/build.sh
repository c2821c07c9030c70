#!/bin/sh
# Builds the manual into bin/site. As root on Debian or Ubuntu, it installs mkdocs first.
set -eu
cd "$(dirname "$0")/../.."

packages='mkdocs mkdocs-material python3-pymdownx'
if ! /usr/bin/python3 -c 'import mkdocs, material, pymdownx' 2>/dev/null; then
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null 2>&1; then
		echo "site: mkdocs or its theme is missing; run: sudo apt-get install $packages" >&2
		exit 1
	fi
	echo "site: installing $packages"
	apt-get update -qq
	# shellcheck disable=SC2086 # a list of packages
	DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends $packages >/dev/null
fi
/usr/bin/python3 -B -m mkdocs build --strict
echo 'site: read it with: python3 -m http.server --bind 127.0.0.1 --directory bin/site'
