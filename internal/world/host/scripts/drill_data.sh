# Unpacks the data of an application apart from everything, and has a command judge them. Standard input:
# the archive in pieces, a word once it was whole, and then a line every few seconds for as long as that may take. Arguments:
# UNIT-SCRIPT BACKUP SOURCE BYTES FILES SECONDS [PROGRAM ARGUMENT…]
script=$1 backup=$2 source=$3 bytes=$4 files=$5 seconds=$6
shift 6
need systemctl systemd-run tar dd tail df readlink timeout unshare setpriv
spare_units
case $(tar --version 2>/dev/null) in *'GNU tar'*) ;; *) refuse 105 "GNU tar is not installed: another does not keep extended attributes" ;; esac
# Whoever else writes to that disk lives on, and so does a command that needs room of its own.
need_room /var/tmp $((bytes + bytes / 4 + 500000000)) "$files"

! systemctl -q is-active requeen-drill-data.service || refuse 117 "another drill runs there; try again in some minutes"
# Of the host's files none can be changed, and its sockets are not to be found: one leads to its engine.
exec systemd-run --quiet --collect --wait --pipe --unit=requeen-drill-data.service --description="requeen tries the data of a backup" \
	--setenv=PATH="$PATH" --setenv=LC_ALL=C --setenv=RQ_BACKUP="$backup" --setenv=RQ_SOURCE="$source" \
	--property=PrivateNetwork=yes --property=PrivateTmp=yes --property=ProtectSystem=strict \
	--property="TemporaryFileSystem=/run /dev/shm" --property=BindReadOnlyPaths=-/run/current-system \
	--property=ProtectKernelTunables=yes --property=ProtectControlGroups=yes \
	--property=DevicePolicy=closed --property="DeviceAllow=char-* m" --property="DeviceAllow=block-* m" \
	--property=RuntimeMaxSec=86400 --property=TimeoutStopSec=10 --property=KillSignal=SIGKILL --property=OOMScoreAdjust=900 --property=Nice=10 \
	/bin/sh -c "$script" requeen "$seconds" "$@"
