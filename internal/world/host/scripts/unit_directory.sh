# Where units and their drop-ins are put. A system that is made from an image, as NixOS, has
# /etc/systemd/system read-only; systemd reads /etc/systemd/system.control as well.
unit_directory() { # sets units
	units=${units_dir:-/etc/systemd/system}
	[ ! -e "$units" ] || [ -w "$units" ] || units=$units.control
}

# remove_wal_units stops and removes the timer and the service with which a schedule stores WAL, if it has them.
remove_wal_units() { # NAME
	wal_unit=requeen-wal-$1
	[ -f "$units/$wal_unit.timer" ] || [ -f "$units/$wal_unit.service" ] || return 0
	systemctl stop "$wal_unit.timer" "$wal_unit.service" 2>/dev/null
	systemctl reset-failed "$wal_unit.service" 2>/dev/null
	rm -f "$units/timers.target.wants/$wal_unit.timer" "$units/$wal_unit.timer" "$units/$wal_unit.service" ||
		refuse 101 "the units of $wal_unit can't be removed"
}
