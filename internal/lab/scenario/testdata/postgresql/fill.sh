# Fills a new server, in its container.
set -e
pgbench -iq
psql -q -v ON_ERROR_STOP=1 <<'SQL'
create extension amcheck;
alter table pgbench_history add xid bigint default txid_current();
create unlogged table unlogged_rows (n serial primary key);
create table vacuumed (padding text);
create table truncated (n int primary key, generation int);
create table generation as select 0 as latest;

-- Each call creates a table, drops an earlier one, and gives another a new file.
create function next_generation() returns void language plpgsql as $$
declare g int;
begin
	update generation set latest = latest + 1 returning latest into g;
	truncate truncated;
	insert into truncated select generate_series(1, 5), g;
	execute format('create table created_%s as table truncated', g);
	if g > 3 then execute format('drop table created_%s', g - 3); end if;
	insert into unlogged_rows default values;
end $$;
select next_generation() from generate_series(1, 3);

-- 16 MB that never change. The server does not read them either, since requeen counts no rows of a view.
create materialized view unchanged with (autovacuum_enabled = false) as
	select n, (select string_agg(decode(md5(n || '-' || part), 'hex'), '') from generate_series(1, 100) part) as noise
	from generate_series(1, 10000) n;
vacuum freeze analyze;
checkpoint;
SQL
