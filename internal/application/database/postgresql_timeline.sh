# Starts a new timeline in a restored data directory on which no server runs. It follows common.sh.

recovery_file=pg_wal/requeen_recovery is_temporary=

# inspect prints the owner of a data directory, and the WAL files that other directories show to exist already: all
# history files, and with WAS-RUNNING 0 those files that the data directory has yet to archive.
inspect() { # DIRECTORY WAS-RUNNING OTHER…
	data=$1 was_running=$2
	shift 2
	owner=$(stat -L -c %u:%g "$data") || exit
	echo "owner $owner"
	for other; do
		! [ -d "$other" ] || { [ -r "$other" ] && [ -x "$other" ]; } || fail "permission denied"
		for dir in "$other"/ "$other"/*/ "$other"/*/*/ "$other"/*/*/*/; do
			for file in "$dir"0000????.history*; do
				! [ -e "$file" ] || echo "history ${file##*/}"
			done
			[ "$was_running" = 0 ] || continue
			! [ -d "$dir/archive_status" ] || continue # a server's own WAL is no archive
			for file in "$data"/pg_wal/archive_status/*.ready; do
				file=${file##*/} && file=${file%.ready}
				! is_copy_of "$data/pg_wal/$file" "$dir$file" || echo "archived $file"
			done
		done
	done
}

# is_copy_of compares the content, because an archived file may be cut short, or come from another server.
is_copy_of() { # WAL-FILE ARCHIVED-FILE
	if [ -e "$2" ]; then cmp -s "$1" "$2"; else [ -e "$2.gz" ] && gzip -dc "$2.gz" 2>/dev/null | cmp -s "$1" -; fi
}

# find_server sets bin to the directory of the image's programs for the major version of the data.
find_server() { # PROGRAM
	for server in "$1" "$(command -v postgres)" "/usr/lib/postgresql/$version/bin/postgres" "/usr/pgsql-$version/bin/postgres"; do
		case $("$server" -V 2>/dev/null) in *"(PostgreSQL) $version"[!0-9]*) bin=${server%/*} && return ;; esac
	done
	fail "its image has no PostgreSQL $version" 69
}

read_control() { control=$("$bin/pg_controldata" -D . 2>&1) || fail "$control"; }
controlled() { printf '%s\n' "$control" | sed -n "s/^$1: *//p"; }
current_timeline() { controlled "Latest checkpoint's TimeLineID"; }

# needs_timeline fails for a standby, and for a server that can't archive.
needs_timeline() {
	! [ -e standby.signal ] && ! [ -e recovery.signal ] && ! [ -e recovery.conf ] || return
	! grep -qs '^BACKUP FROM: standby' backup_label && [ "$state" != 'shut down in recovery' ] || return
	[ "$(controlled 'wal_level setting')" != minimal ]
}

# has_all_files fails if the replay would need a file behind a link or on another mount.
has_all_files() {
	! [ -L pg_wal ] && [ -d pg_wal/archive_status ] || return
	[ "$state" != 'shut down' ] || return 0
	! [ -L base ] && [ -z "$(ls pg_tblspc)" ] || return
	for dir in base/[0-9]*; do
		[ -d "$dir" ] && ! [ -L "$dir" ] && { [ -e backup_label ] || [ -e "$dir/PG_VERSION" ]; } || return
	done
}

# has_two_phase_bug succeeds if the server might write to the old timeline after the switch, and then not start again.
# That takes a prepared transaction in the replayed WAL, and a release before May 2021.
has_two_phase_bug() {
	[ "$state" != 'shut down' ] && [ "$(controlled 'max_prepared_xacts setting')" != 0 ] || return
	minor=$("$bin/postgres" -V) && minor=${minor#*"(PostgreSQL) $version."} && minor=${minor%%[!0-9]*}
	case $version in 10) fixed=17 ;; 11) fixed=12 ;; 12) fixed=7 ;; 13) fixed=3 ;; *) return 1 ;; esac
	[ "${minor:-0}" -lt "$fixed" ]
}

# create_provisionally creates a file in pg_wal unless it exists, and adds it to those that a failure removes.
create_provisionally() { # FILE CONTENT
	! [ -e "$1" ] || return 0
	provisional="$provisional $1"
	printf %b "$2" >"$1" || exit
}

# reserve_timelines makes the server skip the timelines up to HIGHEST: it takes the first that has no history file.
# The files stay, because a standby fetches one for each number between its own timeline and its primary's.
reserve_timelines() { # HIGHEST
	number=$(current_timeline)
	while [ $((number += 1)) -le "$1" ]; do
		file=pg_wal/$(printf %08X "$number").history
		create_provisionally "$file" '# This timeline was used after the restored backup was made.\n'
	done
}

# The original server has archived the copy's WAL, and a second attempt would fail forever. Only a server that was not
# running may have left files for its successor, as in a move. That includes one that was killed at its stop timeout.
# A history file is archived before any segment, so one that still waits comes from an earlier attempt of this restore.
mark_archived() { # WAS-RUNNING ARCHIVED
	for file in pg_wal/0*; do
		status=pg_wal/archive_status/${file##*/}
		if ! [ -e "$status.ready" ]; then
			create_provisionally "$status.done" '' # on its old timeline, the server would still write to this segment
			continue
		fi
		[ "$1" = 1 ] && [ "${file##*.}" != history ] || case $2 in *"${file##*/}"*) ;; *) continue ;; esac
		mv -f "$status.ready" "$status.done" || exit
	done
}

# adopt_modes gives new files group access if the data directory has it, as a server does from version 11 on. The replay's
# server takes its own modes from the directory that link_data creates.
adopt_modes() {
	umask 077
	case $(stat -L -c %A .) in d???r?[xs]*) [ "$version" -lt 11 ] || umask 027 ;; esac
}

# link_data fills a directory from which a server can work on the data. The server's settings, signal and lock stay in
# there, so an interruption leaves the data as a crash would. A server that was shut down has nothing to replay and gets
# no tables, because any recovery would empty the unlogged ones.
link_data() { # WORK
	mkdir "$1" "$1/pg_stat" "$1/pg_stat_tmp" || exit
	[ "$state" != 'shut down' ] || mkdir "$1/base" "$1/pg_tblspc" || exit
	for entry in PG_VERSION backup_label base global pg_*; do
		! [ -e "$entry" ] || [ -e "$1/$entry" ] || ln -s "$PWD/$entry" "$1/" || exit
	done
}

# recorded prints the values of a key in the file that comes with stored WAL, and nothing without such WAL.
recorded() { [ "$has_stored_wal" = 0 ] || sed -n "s/^$1 //p" "$recovery_file"; } # KEY

# The values from pg_control must stay: a change is written to the WAL, and would stop standbys or erase commit times.
# If the stored WAL changes them, the replay takes the highest of each limit, and the last value of the others.
server_settings() {
	printf '%s\n' "$control" | sed -n -e 's/^max_prepared_xacts /max_prepared_transactions /' \
		-e 's/^max_locks_per_xact /max_locks_per_transaction /' -e 's/^\([a-z_]*\) setting: */\1 /p' |
		while read -r name value; do
			changed=$(recorded "$name")
			case $name in max_*) [ "${changed:-0}" -gt "$value" ] || changed= ;; esac
			echo "$name = ${changed:-$value}"
		done
	printf '%s\n' 'hot_standby = off' 'superuser_reserved_connections = 0' 'max_replication_slots = 1000'
	[ "$version" -lt 18 ] || echo 'max_active_replication_origins = 1000'
	# The service decides which WAL its standbys need. Stored WAL has holes, so the server must not reuse its files.
	if [ -n "$followed" ]; then
		printf '%s\n' 'wal_recycle = off' 'recovery_target_inclusive = off' 'recovery_target_action = promote'
		[ -z "$stop" ] || echo "recovery_target_lsn = '$stop'"
	elif [ "$version" -ge 13 ]; then
		echo "wal_keep_size = '1000TB'"
	else
		echo 'wal_keep_segments = 100000000'
	fi
}

# extend_segments gives the stored segments their full size. They arrive without the zeros at their ends.
extend_segments() {
	size=$(controlled 'Bytes per WAL segment')
	for file in pg_wal/????????????????????????; do
		said=$(dd if=/dev/null of="$file" bs=1 seek="$size" 2>&1) || fail "$said"
	done
}

# has_replayed_to succeeds if the new timeline has left the followed one at a position, or later. A replay without a
# target takes a missing or damaged record for the end of the WAL.
has_replayed_to() { # POSITION
	while read -r parent at _; do
		[ -z "$at" ] || left=$parent fork=$at
	done <"pg_wal/$(printf %08X "$timeline").history"
	[ "$left" = "$followed" ] && [ $((0x${fork%/*} * 4294967296 + 0x${fork#*/})) -ge "$1" ]
}

# recover replays the WAL in pg_wal as an archive recovery, and succeeds if that has ended by starting a timeline.
recover() { # WORK LIBRARIES
	link_data "$1"
	server_settings >"$1/postgresql.conf" || exit
	if [ "$version" -ge 12 ]; then
		printf '%s\n' "restore_command = 'exit 1'" "recovery_target_timeline = '${followed:-current}'" >>"$1/postgresql.conf"
		: >"$1/recovery.signal"
	else
		echo "restore_command = 'exit 1'" >"$1/recovery.conf"
	fi
	# The database does not exist, so the server shuts down right after its recovery.
	"$bin/postgres" --single -D "$1" -c "shared_preload_libraries=$2" 'requeen opens no database' </dev/null >"$1/log" 2>&1
	timeline=$(read_control && current_timeline) || exit
	[ "$timeline" -gt "${followed:-$former}" ]
}
cause_in() { grep -E 'FATAL|PANIC' "$1" | head -n 1 | grep . || tail -n 3 "$1"; } # LOG

# recover_with_libraries tries again without the libraries, since one may be missing or need the service's settings.
recover_with_libraries() { # WORK LIBRARIES
	! recover "$1" "$2" || return 0
	cause=$(cause_in "$1/log")
	[ -n "$2" ] || fail "$cause"
	rm -rf "$1"
	recover "$1" '' || fail "$cause; and without shared_preload_libraries: $(cause_in "$1/log")"
}

# safe_time_of prints the time to restore instead, and fails if no recorded drop has made a database unusable. A drop marks
# the database as invalid right before it deletes its row, which sets XMAX.
safe_time_of() { # OID XMAX
	recorded drop | {
		while read -r xid database safe; do
			[ "$xid" = "$2" ] || { [ "$2" = 0 ] && [ "$database" = "$1" ]; } || continue
			echo "$safe" && exit 0
		done
		exit 1
	}
}

# export_rows writes the result of a query on the shared catalogs to WORK/rows, and fails if it is empty.
export_rows() { # WORK QUERY
	rm -f "$1/rows"
	for opened in template1 postgres; do
		echo "copy ($2) to '$1/rows'" | "$bin/postgres" --single -D "$1" "$opened" >"$1/log" 2>&1
		! [ -s "$1/rows" ] || return 0
	done
	return 1
}

# check_databases fails if a replay up to a time has made a database unusable. It prints the other unusable databases:
# those of the base backup, and all after a replay to the end of the WAL.
check_databases() { # WORK
	if ! export_rows "$1" 'select oid, xmax, datconnlimit, dattablespace, datname from pg_database'; then
		[ -z "$(recorded drop)" ] || fail "its databases can't be listed: $(cause_in "$1/log")"
		return 0
	fi
	while read -r oid xmax connections tablespace name; do
		if [ "$connections" != -2 ] && { [ -d "base/$oid" ] || [ "$tablespace" != 1663 ]; }; then continue; fi
		if safe=$(safe_time_of "$oid" "$xmax"); then
			fail "DROP DATABASE $name had already begun at that time, so only an earlier time has that database${safe:+, such as $safe}"
		fi
		printf 'invalid %s\n' "$name"
	done <"$1/rows"
}

# roll_back rolls back a prepared transaction. Its name is in hexadecimal, and its database is escaped as by COPY.
roll_back() { # WORK XID NAME DATABASE
	printf "rollback prepared E'%s'\n" "$(echo "$3" | sed 's/../\\x&/g')" |
		"$bin/postgres" --single -D "$1" -- "$(printf %b "$4")" >"$1/log" 2>&1
	for file in pg_twophase/*"$(printf %08X "$2")"; do
		! [ -e "$file" ] || fail "the prepared transaction that was committed at that time can't be rolled back: $(cause_in "$1/log")"
	done
}

# settle_prepared prints the prepared transactions. It rolls back the one whose commit the restore undoes. A coordinator
# may still decide about the others.
settle_prepared() { # WORK
	[ -n "$(ls pg_twophase)" ] || return 0
	undone=$(recorded undone)
	columns="transaction, 'x' || encode(textsend(gid), 'hex'), encode(textsend(database::text), 'hex'), database"
	if ! export_rows "$1" "select $columns from pg_prepared_xacts order by prepared"; then
		[ -z "$undone" ] || fail "its prepared transactions can't be listed: $(cause_in "$1/log")"
		echo 'prepared pending'
		return 0
	fi
	while IFS='	' read -r xid name database_in_hex its_database; do
		name=${name#x} outcome=pending
		id=$(printf %08x "$xid" | sed 's/\(..\)\(..\)\(..\)\(..\)/\4\3\2\1/') # as the WAL has it
		case $undone in *"$id" | *"$id$name"00) roll_back "$1" "$xid" "$name" "$its_database" && outcome=undone ;; esac
		echo "prepared $outcome $name $database_in_hex"
	done <"$1/rows"
}

# new_timeline prints the new timeline, or nothing if the data need none. With WAS-RUNNING 0 it leaves alone a directory
# in which no server has run, such as a base backup that the user keeps. Status 69: the image does not fit the data.
new_timeline() { # DIRECTORY WORK PROGRAM WAS-RUNNING HIGHEST ARCHIVED LIBRARIES HAS-STORED-WAL
	export LC_ALL=C
	has_stored_wal=$8
	cd "$1" && read -r version <PG_VERSION || exit
	[ "$4" = 1 ] || { [ -e postmaster.opts ] && ! [ -e backup_label ]; } || return 0
	case $version in *.*) return 0 ;; esac # before version 10
	followed=$(recorded timeline) && stop=$(recorded stop) && end=$(recorded end) || exit
	find_server "$3"
	read_control
	state=$(controlled 'Database cluster state') former=$(current_timeline)
	! [ -e backup_label ] || state='in backup'
	needs_timeline || return 0
	# A standby before version 12 follows no new timeline by default, and a stopped server's copy may be that of a move.
	if [ "$version" -lt 12 ] && ! [ -e backup_label ]; then
		[ "$4" = 1 ] || return 0
		fail "before version 12, only an online backup can start a new one"
	fi
	has_all_files || fail "its WAL or a tablespace lies outside of its data directory"
	! has_two_phase_bug || fail "a release before $version.$fixed can't safely change its timeline with prepared transactions enabled"
	adopt_modes
	provisional=
	trap 'rm -f $provisional' EXIT
	reserve_timelines "$5"
	[ -z "$followed" ] || extend_segments
	mark_archived "$4" "$6"
	recover_with_libraries "$2" "$7"
	[ -z "$end" ] || has_replayed_to "$end" || fail "the replay has ended at $fork, before the end of the stored WAL"
	if [ -n "$followed" ]; then
		check_databases "$2"
		settle_prepared "$2"
		# A tablespace's files end with this container.
		[ -n "$is_temporary" ] || [ -z "$(ls pg_tblspc)" ] ||
			fail "it had a tablespace at that time, and only a time before its creation or after its removal can be restored"
		for file in base/*/*_init; do ! [ -e "$file" ] || { echo unlogged && break; }; done
		rm -f "$recovery_file"
	fi
	trap - EXIT
	: >"pg_wal/archive_status/$(printf %08X "$timeline").history.ready" || exit
	for file in backup_label tablespace_map; do
		! [ -e "$file" ] || mv "$file" "$file.old" || exit
	done
	sync . pg_wal pg_wal/archive_status 2>/dev/null
	echo "$timeline"
}

# replay_and_start is new_timeline, followed by start_copy. It also needs postgresql.sh.
replay_and_start() { # DUMPS DATABASE TABLE ARGUMENT…
	dumps=$1 database=$2 table=$3 is_temporary=1
	shift 3
	replayed=$(new_timeline "$@") || exit
	[ -n "$replayed" ] || fail "its WAL was not replayed"
	start_copy "$3" "$7" "$1" "$dumps" "$database" "$table"
}
