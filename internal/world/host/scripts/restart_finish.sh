# Starts the containers and units that were up before a reboot or an installation, and removes what those have left.
! running "$install_unit" || refuse 103 "an installation is running on this host"
release_along
bring_along
first_line "$install/exit"
if [ -e "$install/attempt" ] && [ "$line" != 0 ]; then # a failed installation stays on record until one succeeds
	rm -rf "$maintenance/prepare"
else
	rm -rf "$maintenance"
fi
