# Starts an installation in a transient unit, unless one is running or this attempt was started before. The unit's
# name keeps two from running at once. Arguments: ATTEMPT VERSION COMMAND UNIT-SCRIPT.
need systemd-run
first_line "$install/attempt"
! running "$install_unit" && [ "$line" != "$1" ] || exit 0
in_flight -
other_hold -
withhold_along
confirm :
# The earlier attempt stays until it is overwritten, so that a crash here does not hide its failure.
{ rm -f "$install/exit" "$install/log" && mkdir -p "$install" && printf '%s\n' "$2" >"$install/version" &&
	printf '%s\n' "$3" >"$install/command.sh" && printf '%s\n' "$4" >"$install/unit.sh" &&
	printf '%s\n' "$1" >"$install/attempt" && sync "$install"/* "$install"; } || refuse 104 "$install can't be written"
systemctl reset-failed "$install_unit" 2>/dev/null
said=$(systemd-run --quiet --unit="$install_unit" /bin/sh "$install/unit.sh" "$service" 2>&1) ||
	running "$install_unit" || refuse 101 "the installation can't be started: $(reason "$said")"
