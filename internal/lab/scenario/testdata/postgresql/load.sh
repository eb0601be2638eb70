# Writes to a server until it stops, in its container. /tmp/load.log stays empty while no client fails.
cd /tmp || exit
echo 'select next_generation();' >tables.sql
echo 'checkpoint;' >checkpoint.sql
printf '%s\n' 'begin;' "insert into vacuumed select repeat('x', 900) from generate_series(1, 200);" 'rollback;' 'vacuum vacuumed;' \
	'select pg_switch_wal();' >shrink.sql
exec pgbench -n -c 2 -R 20 -T 86400 -b tpcb-like@130 -f tables.sql@12 -f checkpoint.sql@7 -f shrink.sql@1 >/dev/null 2>load.log
