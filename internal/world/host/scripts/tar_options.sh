tar_options() { # sets options: those with which GNU tar writes an archive that keeps all of a file. Expand it with set -f
	options='--create --file=- --format=posix --sparse --numeric-owner'
	help=$(tar --help 2>/dev/null)
	case $help in *--xattrs-include*) options="$options --xattrs --xattrs-include=*" ;; esac
	case $help in *--acls*) options="$options --acls" ;; esac
}
