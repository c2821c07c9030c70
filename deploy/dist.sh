#!/bin/sh
# Builds static binaries, archives, packages and container images into dist/.
#
#   deploy/dist.sh                 for amd64 and arm64
#   ARCHES=amd64 deploy/dist.sh    for one
#
# VERSION is that of git, unless it is set; OUT is where the files go instead of
# dist/; PACKAGERS are deb and rpm; MAINTAINER is who answers for the packages;
# IMAGE_NAME is what the image is called instead of lockstep.
#
# The same commit gives the same bytes, whoever builds it and where: see
# deploy/reproducible.sh.
set -eu
umask 022
cd "$(dirname "$0")/.."
GO=${GO:-go}
NFPM_PACKAGE=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
NFPM=${NFPM:-$GO run $NFPM_PACKAGE}
ARCHES=${ARCHES:-amd64 arm64}
VERSION=${VERSION:-$(git describe --tags --always --dirty 2>/dev/null || echo unknown)}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}
export SOURCE_DATE_EPOCH
PACKAGE_VERSION=$(deploy/version.sh "$VERSION")
# The tag of an image may have neither ~ nor +. GitHub may rename a release's file that has one, and SHA256SUMS would then miss it.
plain() { echo "$1" | tr '~+' '--'; }
PLAIN_VERSION=$(plain "$PACKAGE_VERSION")
MAINTAINER=${MAINTAINER:-The Lockstep developers <https://github.com/lockstep-ha/lockstep>}
PACKAGERS=${PACKAGERS-deb rpm}
IMAGE=${IMAGE:-$GO run -C deploy/image .}
export PACKAGE_VERSION MAINTAINER
build() { CGO_ENABLED=0 $GO build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$VERSION" -o "$1" ./cmd/lockstepd ./cmd/lockstepctl; }

out=${OUT:-$PWD/dist}
rm -rf "$out"
mkdir -p "$out"
out=$(cd "$out" && pwd)

# What does not depend on the architecture.
common=$out/stage/common
mkdir -p "$common/completions"
build "$common/bin/"
deploy/package/manual.sh "$common/doc"
"$common/bin/lockstepctl" man "$common/man"
"$common/bin/lockstepd" man "$common/man"
gzip -9n "$common"/man/*
for program in lockstepd lockstepctl; do
	for shell in bash zsh fish; do
		"$common/bin/$program" completion $shell >"$common/completions/$program.$shell"
	done
done

for ARCH in $ARCHES; do
	STAGE=$out/stage/$ARCH
	export ARCH STAGE
	mkdir -p "$STAGE"
	cp -R "$common/man" "$common/completions" "$common/doc" "$STAGE/"
	install -m 0644 LICENSE "$STAGE/"
	GOOS=linux GOARCH=$ARCH build "$STAGE/bin/"
	find "$STAGE" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
	tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$STAGE" -cf - LICENSE bin man completions |
		gzip -9n >"$out/lockstep_${PLAIN_VERSION}_linux_$ARCH.tar.gz"
	$IMAGE -programs "$STAGE/bin" -license "$PWD/LICENSE" -arch "$ARCH" -version "$VERSION" -created "$SOURCE_DATE_EPOCH" \
		-tag "${IMAGE_NAME:-lockstep}:$PLAIN_VERSION" -o "$out/lockstep_${PLAIN_VERSION}_linux_${ARCH}_image.tar"
	for packager in $PACKAGERS; do
		$NFPM package --config deploy/package/nfpm.yaml --packager $packager --target "$out/"
	done
done
rm -rf "$out/stage"
for file in "$out"/*[~+]*; do
	[ ! -e "$file" ] || mv "$file" "$out/$(plain "${file##*/}")"
done
(cd "$out" && sha256sum -- * >SHA256SUMS)
ls -l "$out"
