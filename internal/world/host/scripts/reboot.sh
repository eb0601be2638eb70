# Reboots the host, unless that has happened or is under way. Argument: the BOOT-ID to end.
[ "$boot" = "$1" ] && [ "$(systemctl is-system-running 2>/dev/null)" != stopping ] || exit 0
! running "$install_unit" || refuse 103 "an installation is running on this host"
in_flight -
other_hold -
withhold_along
confirm :
said=$(systemctl --no-block reboot 2>&1) || [ "$(systemctl is-system-running 2>/dev/null)" = stopping ] ||
	refuse 101 "systemctl reboot failed: $(reason "$said")"
