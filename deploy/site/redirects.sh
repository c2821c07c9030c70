#!/bin/sh
# Usage: redirects.sh DIR
# In DIR, a copy of the manual, leaves a link at the old place of each page or section of redirects.txt.
set -eu
cd "$1"
grep -v '^#' redirects.txt | while read -r old new; do
	page=${old%#*}
	root='' rest=$page
	while [ "$rest" != "${rest#*/}" ]; do root=../$root rest=${rest#*/}; done
	[ -z "$root" ] || [ -d "${page%/*}" ] || mkdir -p "${page%/*}"
	if [ "$page" != "$old" ]; then
		printf '\n## %s\n\n' "${old#*#}" >>"$page"
	fi
	printf 'Moved to [%s](%s).\n' "$new" "$root$new" >>"$page"
done
rm redirects.txt
