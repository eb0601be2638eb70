# data.sh streams a tar archive: owners by number, modes, links, extended attributes and holes. It ends with
# tar's own 1 where files changed while they were read: the archive is whole then.
need tar
by_name=
case $(tar --version 2>/dev/null) in
*GNU*) ;;
*) refuse 105 "the tar of this host is not GNU tar, which keeps owners, extended attributes and holes" ;;
esac
archive() { # OPTION… NAME
	tar_options
	set -f
	# shellcheck disable=SC2086
	tar $options "$@"
}
