#!/bin/sh
# tools.sh DIRECTORY PROGRAM…: puts the programs that are not on the PATH into DIRECTORY/bin, without root.
# Each is unpacked from the Debian or Ubuntu package of its name, with the libraries that this machine lacks.
set -eu
tools=$1
shift
for program; do
	shift
	command -v "$program" >/dev/null || set -- "$@" "$program"
done
[ $# -gt 0 ] || exit 0

fail() {
	echo "$1 Install these programs: $missing" >&2
	exit 1
}
missing=$*
command -v apt-get >/dev/null || fail "This machine has no apt-get to fetch what the tests need."

echo "fetching into $tools: $missing"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$tools/bin"
# The machine's hooks would write to its own lists and cache.
cat >"$work/conf" <<EOF
Dir::State::Lists "$work/lists"; Dir::Cache "$work/cache"; Debug::NoLocking "true";
#clear APT::Update::Post-Invoke; #clear APT::Update::Post-Invoke-Success;
EOF
apt-get -c "$work/conf" -qq update || true # the packages may be in a source that did answer
apt-get -c "$work/conf" -qq install --reinstall --download-only --no-install-recommends "$@" || fail "The download failed."
for package in "$work"/cache/archives/*.deb; do dpkg-deb -x "$package" "$tools/root"; done

libraries=$(find "$tools/root" -name 'lib*.so.*' -printf '%h\n' | sort -u | paste -sd:)
for program; do
	rm -f "$tools/bin/$program"
	# A link where possible: requeen copies the restic that it finds to hosts.
	if [ -z "$libraries" ] || ! LD_LIBRARY_PATH=$libraries ldd "$tools/root/usr/bin/$program" | grep -qF "$tools/root"; then
		ln -s "../root/usr/bin/$program" "$tools/bin/$program"
	else
		printf '#!/bin/sh\nLD_LIBRARY_PATH="%s" exec "%s" "$@"\n' "$libraries" "$tools/root/usr/bin/$program" >"$tools/bin/$program"
		chmod +x "$tools/bin/$program"
	fi
done
