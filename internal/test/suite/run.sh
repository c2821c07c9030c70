#!/bin/sh
# Runs one of the two test suites; see docs/testing.md.
#
#   run.sh core       every test that does not call suite.Extended
#   run.sh extended   exactly the tests that the last core run deferred
set -eu
cd "$(dirname "$0")/../../.."

go=${GO:-go}
deferred=$PWD/bin/deferred-tests

# These packages run one goroutine at a time. The race detector cannot find anything
# there, and makes them up to eight times slower.
sequential='/(election|locks|topology(/.*)?|internal/test/sim)$'

# Tests on real servers mostly wait, so more of them run at once than there are cores.
gotest() { "$go" test -vet=off -count=1 -timeout "${TESTTIMEOUT:-40m}" -parallel "$parallel" "$@"; }

failed=0
case ${1:-} in
core)
	parallel=${PARALLEL:-8}
	mkdir -p bin
	rm -f "$deferred"
	export LOCKSTEP_DEFERRED="$deferred.new"
	: >"$LOCKSTEP_DEFERRED"
	packages=$("$go" list ./...)
	# The longest package starts first, and the others run beside it.
	# shellcheck disable=SC2046 # a list of packages
	gotest -race ./integration $(echo "$packages" | grep -Ev "$sequential") || failed=1
	# shellcheck disable=SC2046
	gotest $(echo "$packages" | grep -E "$sequential") || failed=1
	mv "$LOCKSTEP_DEFERRED" "$deferred"
	echo "$(grep -c . "$deferred") tests are left to 'make test-extended'"
	;;
extended)
	[ -e "$deferred" ] || {
		echo "there is no list of deferred tests: run 'make test' first, or 'make test-all'" >&2
		exit 2
	}
	# Two packages at a time, those with the most tests first.
	cut -f1 "$deferred" | sort | uniq -c | sort -rn | sed 's/^ *[0-9]* //' | tr '\n' '\0' |
		xargs -0 -r -n 1 -P 2 internal/test/suite/run.sh package || failed=1
	;;
package)
	parallel=${PARALLEL:-4}
	race=-race
	if echo "$2" | grep -Eq "$sequential"; then
		race=-race=false
	fi
	gotest "$race" -run "$(awk -F '\t' -v dir="$2" '$1 == dir { print $2 }' "$deferred" | paste -s -d '|' -)" "$2" || failed=1
	;;
*)
	echo "usage: run.sh core|extended" >&2
	exit 2
	;;
esac
exit $failed
