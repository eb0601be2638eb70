-- Writes the databases and a superuser into the working directory, which is the server's HOME.
copy (select datname from pg_database where datallowconn and datconnlimit <> -2) to program 'cat >"$HOME/databases"';

copy (select rolname from pg_authid where rolsuper order by rolcanlogin desc, oid limit 1) to program 'cat >"$HOME/user"';
