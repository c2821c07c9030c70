#!/usr/bin/env bash
# Runs shellcheck on the lines of tracked scripts that have changed since a commit.
set -euo pipefail
cd "$(dirname "$0")/../../.."
since=${1:?usage: shellcheck.sh COMMIT}

if ! git cat-file -e "$since" 2>/dev/null; then
	echo "commit $since is not in the history: use a full clone, or run 'git fetch --unshallow'" >&2
	exit 1
fi
if ! command -v shellcheck >/dev/null; then
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		echo "shellcheck is missing: install it, for example with 'sudo apt-get install shellcheck'" >&2
		exit 1
	fi
	echo "installing shellcheck"
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends shellcheck >/dev/null
fi

# changed_lines FILE prints FILE:LINE: for each new line, as a finding begins.
changed_lines() {
	git diff -U0 "$since" -- "$1" | awk -v file="$1" '/^@@/ {
		count = split($3, hunk, ",") == 2 ? hunk[2] : 1
		for (i = 0; i < count; i++) print file ":" hunk[1] + i ":"
	}'
}

status=0
while read -r script; do
	findings=$(shellcheck --format=gcc --external-sources --source-path=SCRIPTDIR "$script") || [ $? = 1 ]
	if grep -F -f <(changed_lines "$script") <<<"$findings"; then status=1; fi
done < <(git diff --name-only --diff-filter=d "$since" -- '*.sh' .ci/run)
exit "$status"
