# Fails unless a restored server is consistent. It runs in the server's container.
set -e
psql -q -v ON_ERROR_STOP=1 <<'SQL'
do $$
declare
	total bigint := (select coalesce(sum(delta), 0) from pgbench_history);
	g int := (select latest from generation);
	matching int;
begin
	assert (select sum(abalance) = total and count(*) = 100000 from pgbench_accounts), 'the accounts do not add up';
	assert (select sum(tbalance) = total from pgbench_tellers), 'the tellers do not add up';
	assert (select sum(bbalance) = total from pgbench_branches), 'the branches do not add up';
	assert (select count(*) = 5 and every(generation = g) from truncated), 'the truncated table has other rows';
	assert (select count(*) = 3 from pg_tables where tablename like 'created%'), 'not three created tables';
	for kept in g - 2 .. g loop
		execute format('select count(*) from created_%s where generation = %1$s', kept) into matching;
		assert matching = 5, 'a created table lacks rows';
	end loop;
	assert (select count(*) = 0 from vacuumed), 'rows that were rolled back are visible';
	assert (select count(*) = 10000 from unchanged), 'the unchanged file lacks rows';
	assert (select count(*) = 0 from unlogged_rows), 'the unlogged table is not empty';
	assert (select count(*) = 0 from pg_replication_slots), 'a replication slot was restored';
	insert into unlogged_rows default values;
end $$;
SQL
if command -v pg_amcheck; then exec pg_amcheck --heapallindexed --parent-check; fi
psql -c "select count(bt_index_parent_check(c.oid)) from pg_class c join pg_am a on a.oid = relam where amname = 'btree'"
