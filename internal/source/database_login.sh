# Begins a script that runs in a database's container, in any image's sh. It finds logins as the usual images
# take them. Passwords stay in the environment of that script.
fail() {
	echo "$1" >&2
	exit 1
}

value() { # VARIABLE: itself, or the content of the file that VARIABLE_FILE names
	eval "text=\$$1 file=\$${1}_FILE"
	if [ -n "$file" ]; then cat "$file" 2>/dev/null; else printf %s "$text"; fi
}

# postgres_login exports the variables of a login whose row in pg_roles meets a condition.
postgres_login() { # CONDITION
	command -v psql >/dev/null || fail "the image has no psql"
	export PGDATABASE=postgres PGCONNECT_TIMEOUT=10 PGAPPNAME=requeen
	condition=$1 given=$PGPASSWORD user=$(value POSTGRES_USER) password=$(value POSTGRES_PASSWORD) refused=
	postgres_admits "${user:-${PGUSER:-postgres}}" "${password:-$given}" ||
		postgres_admits postgres "$(value POSTGRESQL_POSTGRES_PASSWORD)" ||
		postgres_admits postgres "$(value POSTGRESQL_PASSWORD)" || fail "$refused"
}
postgres_admits() { # USER PASSWORD
	export PGUSER="$1" PGPASSWORD="$2"
	for PGDATABASE in postgres template1; do
		said=$(psql -XAtwc "select 'may copy' from pg_roles where rolname = current_user and ($condition)" 2>&1)
		case $said in *'may copy'*) return ;; esac
	done
	refused=${refused:-${said:-the user $1 may not copy the database}}
	return 1
}

# mysql_login finds the login of root at MySQL or MariaDB. It sets cli and user, and exports the password.
mysql_login() {
	cli=$(command -v mariadb || command -v mysql) || fail "the image has no mysql or mariadb client"
	user=${MARIADB_ROOT_USER:-${MYSQL_ROOT_USER:-root}} refused=
	for password in "$(value MARIADB_ROOT_PASSWORD)" "$(value MYSQL_ROOT_PASSWORD)" "$MYSQL_PWD" ''; do
		export MYSQL_PWD="$password"
		said=$(mysql_ask 'select 1' 2>&1) && return
		[ -n "$refused" ] && [ -z "$password" ] || refused=$said
	done
	fail "$refused"
}
mysql_ask() { "$cli" --user="$user" --batch --skip-column-names --execute="$1"; } # STATEMENT
