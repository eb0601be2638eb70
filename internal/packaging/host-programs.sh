#!/bin/sh
# Builds requeen-host as DIR/requeen-host-linux-ARCH for each linux-ARCH, and prints the linker flag with their digests.
# requeen uses only the files whose digests it was linked with, so never one that was built from other code.
# Arguments: DIR PLATFORM…
set -eu
dir=$1 digests=
shift
sha256() { if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi; }
for platform; do
	file=$dir/requeen-host-$platform
	# Without a commit or version in it, the hosts keep their file until its code changes.
	CGO_ENABLED=0 GOOS=linux GOARCH=${platform#linux-} "${GO:-go}" build -trimpath -buildvcs=false -tags hostprogram \
		-ldflags '-s -w' -o "$file" github.com/requeen/requeen/cmd/requeen-host
	digest=$(sha256 <"$file")
	digests=$digests${digests:+,}${digest%% *}
done
echo "-X github.com/requeen/requeen/internal/world/host.linkedHostProgramDigests=$digests"
