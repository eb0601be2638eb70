# Where units and their drop-ins are put. A system that is made from an image, as NixOS, has
# /etc/systemd/system read-only; systemd reads /etc/systemd/system.control as well.
unit_directory() { # sets units
	units=${units_dir:-/etc/systemd/system}
	[ ! -e "$units" ] || [ -w "$units" ] || units=$units.control
}
