#!/bin/sh
# Runs the tests on real servers of several versions, one after the other, and
# prints a table of the results. It goes on after a failure, and fails in the end
# if any test did.
#
#   versions.sh [-run REGEXP] VERSION...
#
# VERSION is one that internal/test/setup/setup.sh can get, or a server of your own: the
# absolute path of its installation directory, or an image of MariaDB as NAME:TAG. Of MySQL those
# tests are run, unless -run says others, that are for MySQL: the others send MariaDB's
# statements. Environment:
#   TESTPACKAGES  packages (default: ./integration)
#   TESTFLAGS     further flags of the tests
#   TESTTIMEOUT   time limit of a version (default: 25m)
#   TESTLOGS      directory for the output (default: a new temporary one)
set -eu

cd "$(dirname "$0")/.."
packages=${TESTPACKAGES:-./integration}
run=
# What LOCKSTEP_DB=mysql-... can run.
for_mysql=MySQL
if [ "${1:-}" = -run ] && [ $# -gt 1 ]; then
	run=$2
	shift 2
fi
[ $# -gt 0 ] || { echo "usage: versions.sh [-run REGEXP] VERSION..." >&2; exit 2; }

# choose VERSION sets the variables with which internal/test/testdb finds the server.
choose() {
	export LOCKSTEP_DB= LOCKSTEP_BASEDIR= LOCKSTEP_IMAGE=
	case $1 in
	/*)
		LOCKSTEP_BASEDIR=$1
		server=$(PATH=$1/bin:$1/sbin:$1/libexec && { command -v mariadbd || command -v mysqld; }) ||
			{ echo "$1 has no mariadbd or mysqld in bin, sbin or libexec: name the directory above these" >&2; exit 2; }
		is=$("$server" --no-defaults --version)
		echo "$is"
		case $is in *MariaDB*) ;; *) LOCKSTEP_DB=mysql-9.7 ;; esac # it takes the place of that version
		;;
	*:*)
		LOCKSTEP_IMAGE=$1
		docker run --rm --network none --entrypoint mariadbd "$1" --version ||
			{ echo "$1 is not an image of MariaDB that Docker can run; for MySQL, name an installation directory" >&2; exit 2; }
		;;
	*)
		LOCKSTEP_DB=$1
		internal/test/setup/setup.sh "$1"
		;;
	esac
}

logs=${TESTLOGS:-$(mktemp -d "${TMPDIR:-/tmp}/lockstep-versions.XXXXXX")}
mkdir -p "$logs"
count() { grep -c "^--- $1:" "$log" || true; }

width=9
for version in "$@"; do [ ${#version} -le $width ] || width=${#version}; done
failed=
: >"$logs/table"
for version in "$@"; do
	choose "$version"
	log=$logs/$(echo "${version#/}" | tr /: --).log
	echo "testing $packages on $version; the output is in $log"
	began=$(date +%s)
	result=ok
	these=${run:-.}
	case $LOCKSTEP_DB in
	mysql-*) these=${run:-$for_mysql} ;;
	esac
	# shellcheck disable=SC2086,SC2031 # several packages and flags; the PATH of choose is its own
	PATH=${LOCKSTEP_BASEDIR:+$LOCKSTEP_BASEDIR/bin:}$PATH go test -count=1 -v -parallel 4 -timeout "${TESTTIMEOUT:-25m}" \
		-run "$these" $packages ${TESTFLAGS:-} >"$log" 2>&1 ||
		result=FAILED
	grep -o 'history: .* anomalies$' "$log" || true
	# What ran nothing has shown nothing.
	if [ "$result" = ok ] && [ "$(count PASS)" = 0 ]; then
		result="FAILED (no test ran)"
	fi
	printf '%-*s %7d %7d %8d %8d  %s\n' "$width" "$version" "$(count PASS)" "$(count FAIL)" "$(count SKIP)" \
		"$(($(date +%s) - began))" "$result" >>"$logs/table"
	if [ "$result" != ok ]; then
		failed=1
		grep -E '^(--- FAIL:|FAIL|panic:)' "$log" || tail -n 20 "$log"
	fi
done

printf '\n%-*s %7s %7s %8s %8s  %s\n' "$width" version passed failed skipped seconds result
cat "$logs/table"
if [ -n "$failed" ]; then
	echo "the whole output is in $logs" >&2
	exit 1
fi
[ -n "${TESTLOGS:-}" ] || rm -rf "$logs"
