#!/bin/sh
# Runs one of the two test suites; see docs/testing.md.
#
#   run.sh core       unit tests, the simulation and a few failovers on real servers
#   run.sh extended   exactly the tests that the last core run deferred
set -eu
cd "$(dirname "$0")/../../.."

go=${GO:-go}
deferred=$PWD/bin/deferred-tests

# These packages run one goroutine at a time. The race detector cannot find anything
# there, and makes them up to eight times slower.
sequential='/(docs|election|locks|topology(/.*)?|internal/(members|test/sim)|monitor/(operation|internal/publication))$'

# The core suite runs these tests of package integration, and defers the rest of it.
core_integration='TestFailoverKilledPrimary
TestFailoverHungPrimary
TestPowerFailureWaitsForThePrimary
TestSwitchoverUnderLoad
TestFollowsAnotherProgram
TestRoutingKilledPrimary'

# The race detector otherwise sleeps for a second at the end of every test binary.
export GORACE="${GORACE:-atexit_sleep_ms=0}"

log=$(mktemp)
trap 'rm -f "$log"' EXIT

# Tests on real servers mostly wait, so more of them run at once than there are cores.
gotest() {
	{ "$go" test -vet=off -count=1 -timeout "${TESTTIMEOUT:-40m}" -parallel "$parallel" "$@" 2>&1 || echo "FAIL go test"; } |
		grep --line-buffered -v 'no test files' | tee -a "$log"
}

failed=0
case ${1:-} in
core)
	parallel=${PARALLEL:-8}
	mkdir -p bin
	rm -f "$deferred"
	export LOCKSTEP_DEFERRED="$deferred.new"
	all=$(sed -n 's/^func \(Test[A-Za-z0-9_]*\)(t \*testing.T).*/\1/p' integration/*_test.go)
	if missing=$(echo "$core_integration" | grep -Fvx "$all"); then
		echo "package integration has no $missing: update core_integration in $0" >&2
		exit 2
	fi
	echo "$all" | grep -Fvx "$core_integration" | awk -v dir="$PWD/integration" '{ print dir "\t^" $0 "$" }' >"$LOCKSTEP_DEFERRED"
	packages=$("$go" list ./... | grep -v '/integration$')
	gotest -race -run "^($(echo "$core_integration" | paste -s -d '|' -))\$" ./integration &
	# shellcheck disable=SC2046 # a list of packages
	gotest -race $(echo "$packages" | grep -Ev "$sequential")
	wait
	# shellcheck disable=SC2046
	gotest $(echo "$packages" | grep -E "$sequential")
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
	parallel=${PARALLEL:-6}
	race=-race
	if echo "$2" | grep -Eq "$sequential"; then
		race=-race=false
		renice -n 10 -p $$ >/dev/null # they never wait, and would starve the servers of the other package
	fi
	gotest "$race" -run "$(awk -F '\t' -v dir="$2" '$1 == dir { print $2 }' "$deferred" | paste -s -d '|' -)" "$2"
	;;
*)
	echo "usage: run.sh core|extended" >&2
	exit 2
	;;
esac
if grep -q '^FAIL' "$log"; then
	printf '\nFailed:\n'
	grep -E '^ *--- FAIL|^FAIL	|^panic:|	(Error Trace|Error|Messages):|: not within ' "$log" | cut -c 1-300 |
		tee -a "${LOCKSTEP_FAILURES:-/dev/null}"
	failed=1
fi
exit $failed
