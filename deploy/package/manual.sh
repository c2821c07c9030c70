#!/bin/sh
# Usage: manual.sh DIR
# Writes the manual into the new directory DIR, as the packages install it.
#
# docs/ is the top directory there, so links that leave docs/ would be dead. As on the site, the changelog becomes a page of the manual, and
# every other file that a page links to is copied below source/.
set -eu
mkdir "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."

cp -R docs/. "$out/"
find "$out" -name '*.go' -delete
cp -R examples/config "$out/examples"
# Give the changelog the links that it would have in docs/.
sed 's|](\([^):#][^):]*)\)|](../\1|g' CHANGELOG.md >"$out/CHANGELOG.md"

(cd "$out" && grep -rlF --include='*.md' '](../' .) | while read -r page; do
	# top is the way from the page to the top of the manual, and leaving matches the start of a link that goes further.
	top='' leaving='](\.\./' rest=${page#./}
	while [ "$rest" != "${rest#*/}" ]; do top=../$top leaving=$leaving'\.\./' rest=${rest#*/}; done
	grep -q "$leaving" "$out/$page" || continue
	# A Markdown file from outside becomes plain text, because its own links lead further out.
	sed -e "s|${leaving}docs/|]($top|g" \
		-e "s|${leaving}CHANGELOG\.md|](${top}CHANGELOG.md|g" \
		-e "s|$leaving\([^)#]*\.md\)[^)]*)|](${top}source/\1.txt)|g" \
		-e "s|$leaving\([^)#]*\)[^)]*)|](${top}source/\1)|g" "$out/$page" >"$out/page.new"
	mv "$out/page.new" "$out/$page"
	grep -o "](${top}source/[^)]*" "$out/$page" | while read -r link; do
		file=${link#*source/}
		copy=$out/source/$file
		case $file in *.md.txt) file=${file%.txt} ;; esac
		mkdir -p "${copy%/*}"
		cp "$file" "$copy"
	done
done

# The modes do not depend on the mask of whoever has checked the files out.
find "$out" -type d -exec chmod 0755 {} + -o -type f -exec chmod 0644 {} +
