unpack_here() { # [OPTION…]; standard input: an archive that data.sh made. What it prints is why it failed
	set -- "$@" --numeric-owner --same-owner -p --warning=no-timestamp
	# An archive has each access list twice: by number as an extended attribute, and by name for --acls, which
	# would win. A name may have another number on this host.
	case $(tar --help 2>/dev/null) in
	*--xattrs-include*)
		# This removes the directory's own lists, which all that is unpacked would inherit.
		tar --no-recursion -cf - . 2>/dev/null | tar "$@" --acls -xf - >/dev/null 2>&1
		set -- "$@" --xattrs '--xattrs-include=*'
		;;
	*--acls*) set -- "$@" --acls ;;
	esac
	tar "$@" -xf - 2>&1
}
