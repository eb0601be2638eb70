#!/usr/bin/env bash
# Makes what people install, in dist/: packages, archives, their checksums, and a list of
# what is in them. The same commit gives the same bytes. TARGETS=linux/amd64 makes some alone.
set -euo pipefail
cd "$(dirname "$0")/../.."
umask 022 # packages take over the modes of files
nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

# The version is VERSION, or else the commit's tag, or else the changelog's top section.
VERSION=${VERSION:-$(git tag --points-at HEAD --list 'v[0-9]*' | sed 's/-/~/' | sort -V | sed -n '$ { s/^v//; s/~/-/; p; }')}
VERSION=${VERSION:-$(awk '$1 == "##" { if ($2 ~ /^[0-9]+\.[0-9]+\.[0-9]+/) print $2; exit }' CHANGELOG.md)}
export VERSION=${VERSION:?the top section of CHANGELOG.md names no version}
tags=$1 ldflags="$2 -X main.version=$VERSION"
work=dist/build share=dist/build/share

SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH CGO_ENABLED=0
rm -rf dist
mkdir -p "$share/man1" "$work/tools"
GOBIN=$PWD/$work/tools GOFLAGS= go install "$nfpm"
GOBIN=$PWD/$work/tools GOFLAGS= go install "$cyclonedx"

hosts="amd64 arm64" # every package and archive has programs for these
# shellcheck disable=SC2046,SC2086 # a list
ldflags+=" $(internal/packaging/host-programs.sh "$work" $(printf 'linux-%s ' $hosts))"

build() { # SYSTEM ARCHITECTURE
	[ ! -e "$work/$1-$2/requeen" ] || return 0
	GOOS=$1 GOARCH=$2 go build -trimpath -buildvcs=true -tags "$tags" -ldflags "$ldflags" -o "$work/$1-$2/requeen" ./cmd/requeen
}

build linux "$(go env GOHOSTARCH)"
native=$work/linux-$(go env GOHOSTARCH)/requeen
"$native" man -out "$share/man1"
gzip -n9 "$share"/man1/*.1
"$native" completion bash >"$share/requeen.bash"
"$native" completion fish >"$share/requeen.fish"
"$native" completion zsh >"$share/_requeen"

pack() { # SYSTEM ARCHITECTURE
	local name=requeen_${VERSION}_$1_$2
	cp -r "$share" LICENSE README.md "$work/$1-$2/"
	tar --sort=name --owner=0 --group=0 --numeric-owner --mode=u+rw,go=rX --mtime="@$SOURCE_DATE_EPOCH" \
		--transform "s,^\.,$name," -C "$work/$1-$2" -c . | gzip -n9 >"dist/$name.tar.gz"
}

for target in ${TARGETS:-linux/amd64 linux/arm64 darwin/amd64 darwin/arm64}; do
	system=${target%/*} arch=${target#*/}
	build "$system" "$arch"
	cp "$work"/requeen-host-linux-* "$work/$system-$arch/"
	for other in $hosts; do
		[ "linux/$other" != "$target" ] || continue
		build linux "$other"
		cp "$work/linux-$other/requeen" "$work/$system-$arch/requeen-linux-$other"
	done
	"$work/tools/cyclonedx-gomod" bin -json -noserial -output "dist/requeen_${VERSION}_${system}_$arch.cdx.json" "$work/$system-$arch/requeen"
	sed -i 's/^    "timestamp": "[^"]*"/    "timestamp": "'"$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)"'"/' "dist/requeen_${VERSION}_${system}_$arch.cdx.json"
	if [ "$system" = linux ]; then
		for kind in deb rpm; do
			ARCH=$arch "$work/tools/nfpm" package --config internal/packaging/nfpm.yaml --packager "$kind" --target dist/
		done
	fi
	pack "$system" "$arch"
done
rm -rf "$work"
for file in dist/*~*; do # a pre-release has such; GitHub makes a dot of ~, and the checksums are of the names there
	[ ! -e "$file" ] || mv "$file" "${file//\~/.}"
done
(cd dist && sha256sum -- * >SHA256SUMS)
ls -l dist
