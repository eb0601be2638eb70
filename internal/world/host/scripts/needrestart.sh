# After an upgrade of a library, Ubuntu's needrestart restarts every service that uses it, also one that is in
# the middle of a backup. It reads these files in the order of their names, and stops at a broken one.
spare_units() {
	spared=${needrestart_dir:-/etc/needrestart/conf.d}/zz-requeen.conf
	[ -d "${spared%/*}" ] && [ ! -s "$spared" ] || return 0
	# shellcheck disable=SC2016
	(umask 022 && echo 'push @{$nrconf{blacklist_rc}}, qr(^requeen-); # runs of requeen end by themselves' >"$spared.$$" &&
		mv -f "$spared.$$" "$spared" || rm -f "$spared.$$") 2>/dev/null || : # a scheduled run sees /etc read-only
}
