# A PostgreSQL standby, from version 12 on. It follows postgresql.sh.
# shellcheck disable=SC2154 # postgresql.sh sets the variables

ask() { psql -XAtwc "$1"; }

# patiently repeats a command for about a minute, and then fails with what that has said.
patiently() { # COMMAND…
	end=$(($(date +%s) + 60))
	until last=$("$@" 2>&1); do
		[ "$(date +%s)" -lt "$end" ] || {
			case $last in *'etwork is unreachable'* | *'etwork unreachable'* | *'could not translate host'*) echo unreachable ;; esac
			fail "$last"
		}
		sleep 0.3 2>/dev/null || sleep 1
	done
}
answers() { postgres_address . && postgres_login true; }

# answers_or_refuses succeeds once waiting does not help any more. It prints the reason if no login works.
answers_or_refuses() {
	said=$(answers 2>&1) && return
	printf %s "$said"
	case $said in *'authentication failed'* | *'no password supplied'* | *pg_hba.conf* | *'role "'* | *'has no psql'*) ;; *) return 1 ;; esac
}
cannot_tell() { echo unknown && fail "$1"; }

# configured prints a setting from the server's files and options. By SQL only a superuser may read some.
configured() { # NAME
	read -r options <postmaster.opts || return
	set -- -C "$1"
	while [ "${options#* \"}" != "$options" ]; do
		options=${options#* \"}
		set -- "$@" "${options%%\"*}"
		options=${options#*\"}
	done
	PGDATA=$PWD "${program:-postgres}" "$@" 2>/dev/null
}

# take_password moves the password of the keywords and values in primary into secret.
take_password() {
	rest=" $primary"
	case $rest in *[[:space:]]password[\ =]*) ;; *) return 0 ;; esac
	primary=${rest%%[[:space:]]password[ =]*}
	rest=${rest#"$primary"*=}
	rest=${rest#"${rest%%[! ]*}"} closing=' '
	case $rest in \'*) rest=${rest#?} closing=\' ;; esac
	while [ -n "$rest" ] && [ "${rest#"$closing"}" = "$rest" ]; do
		rest=${rest#\\}
		secret=$secret${rest%"${rest#?}"} rest=${rest#?}
	done
	primary="${primary# } ${rest#?}"
}

percent_decoded() { # TEXT
	text=$1
	while [ "${text#*%??}" != "$text" ]; do
		printf %s "${text%%\%*}"
		text=${text#*%}
		printf %b "\\0$(printf %o "0x${text%"${text#??}"}")"
		text=${text#??}
	done
	printf %s "$text"
}

# take_uri_password moves the password of the URI in primary into secret.
take_uri_password() {
	login=${primary#*://}
	login=${login%%/*}
	case $login in *@*) login=${login%%@*} ;; *) login= ;; esac
	case $login in *:*) secret=$(percent_decoded "${login#*:}") primary=${primary%%://*}://${login%%:*}@${primary#*@} ;; esac
	case $primary in *[?\&]password=*)
		rest=${primary#*[?&]password=}
		secret=$(percent_decoded "${rest%%&*}") primary=${primary%password="$rest"}
		case $rest in *\&*) primary=$primary${rest#*&} ;; *) primary=${primary%?} ;; esac
		;;
	esac
}

# standby_login ends the script unless the server is a standby that streams. It takes the password out of the primary's address.
standby_login() { # DIRECTORY
	cd "$1" || exit
	[ -e standby.signal ] || exit 0
	inherited=$PGPASSWORD
	patiently answers_or_refuses
	[ -z "$last" ] || cannot_tell "$last"
	answers
	primary=$(ask 'show primary_conninfo' 2>/dev/null || configured primary_conninfo) || cannot_tell "its primary_conninfo can't be read"
	secret=
	case $primary in postgres*://*) take_uri_password ;; *) take_password ;; esac
	case $primary in
	'') exit 0 ;;
	postgres*://*\?*) replication="$primary&replication=true" ;;
	postgres*://*) replication="$primary?replication=true" ;;
	*) replication="$primary replication=true" ;;
	esac
	patiently tell_primary IDENTIFY_SYSTEM
	[ "${last%%|*}" = "$(ask 'select system_identifier from pg_control_system()')" ] || fail "its primary holds another database"
}
as_standby() { (unset PGHOST PGPORT PGUSER PGDATABASE && PGPASSWORD=${secret:-$inherited} "$@"); }
tell_primary() { as_standby psql -XAtw -d "$replication" -c "$1"; }

# A standby that has another history streams too. So it has to stand where the primary does, or replay something new.
# A login without privileges sees that there is a receiver, but not its status.
replays() {
	before=$(ask 'select pg_last_wal_replay_lsn()') && { sleep 0.3 2>/dev/null || sleep 1; } &&
		now=$(ask "select pg_last_wal_replay_lsn() from pg_stat_wal_receiver where coalesce(status, 'streaming') = 'streaming'") &&
		position=$(tell_primary IDENTIFY_SYSTEM) || return
	[ -n "$now" ] || fail "it gets nothing from the primary, and its log says why"
	position=${position#*|*|}
	[ "$(ask "select now = primary_at or now < primary_at and (now > '$before' or current_setting('recovery_min_apply_delay') <> '0')
		from (select pg_lsn '$now' as now, pg_lsn '${position%%|*}' as primary_at) positions")" = t ] || fail "its data are not the primary's"
}
member() { # DIRECTORY
	(standby_login "$1" && patiently replays) && cd "$1" || exit
	role=$(postgres_role)
	[ -z "$role" ] || echo member "$role" - 0
}

# The server may be its container's first process, so it must not end. Its workers are stopped while the files are
# replaced. It takes their end for a crash, and starts again from the new files.
refill() { # DIRECTORY
	standby_login "$1"
	slot=$(ask 'show primary_slot_name')
	[ -z "$slot" ] || tell_primary "CREATE_REPLICATION_SLOT \"$slot\" PHYSICAL RESERVE_WAL" >/dev/null 2>&1 # it may exist
	rm -rf pgsql_tmp_requeen*
	work=pgsql_tmp_requeen$$ # pg_basebackup skips that prefix
	trap 'rm -rf "$work"' EXIT
	size=$(du -sk . | cut -f 1) free=$(df -Pk . | tail -n 1 | tr -s ' ' | cut -d ' ' -f 4)
	[ "$free" -gt $((size + size / 4)) ] || fail "its disk has no room for a second copy of its data"
	mkdir "$work" "$work/old" && as_standby pg_basebackup --no-password --dbname="$primary" --pgdata="$work/new" --checkpoint=fast --label=requeen || exit
	read -r server <postmaster.pid || fail "the server has ended"
	workers=$(grep -lsE "^PPid:[[:space:]]+$server\$" /proc/[0-9]*/status | cut -d / -f 3)
	first=$(for worker in $workers; do grep -qs ': checkpointer' "/proc/$worker/cmdline" && echo "$worker" && break; done)
	[ -n "$first" ] || fail "the server has ended"
	# shellcheck disable=SC2086
	kill -STOP $workers 2>/dev/null
	kill -KILL "$first"
	while [ -e "/proc/$first" ]; do :; done # from now on the server admits no client
	trap - EXIT
	moved=true
	for entry in global base pg_wal pg_xact pg_multixact pg_subtrans pg_commit_ts pg_twophase pg_logical backup_label; do
		{ ! [ -e "$entry" ] || mv "$entry" "$work/old/"; } && mv "$work/new/$entry" . || moved=false
	done
	# shellcheck disable=SC2086
	kill -KILL $workers 2>/dev/null
	"$moved" || fail "its files could not be replaced, and the rest is in $work"
	rm -rf "$work"
}
