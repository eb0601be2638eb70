-- This comes first: PostgreSQL 10 can't update the row of a subscription without a slot.
copy (
  update pg_subscription set subconninfo = 'host=switched-off.invalid'
  where subdbid = (select oid from pg_database where datname = current_database())
  returning 'subscription', current_database(), subname
) to program 'cat >>"$HOME/report"';

-- Without its slot's name, a subscription can't take the original's slot, or drop it.
do $$
declare
  name text;
begin
  for name in select subname from pg_subscription s join pg_database d on d.oid = s.subdbid
    where d.datname = current_database()
  loop
    execute format('alter subscription %I disable', name);
    execute format('alter subscription %I set (slot_name = none)', name);
  end loop;
end $$;

-- A name without a dot is one of the copy's own services.
copy (
  update pg_foreign_server
  set srvoptions = array(select o from unnest(srvoptions) o where o !~ '^host(addr)?=') || 'host=switched-off.invalid'::text
  where exists (select from unnest(srvoptions) o where o ~ '^host(addr)?=.*[.:]' and o !~ '=(/|127[.]|::1$|tasks[.])[^,]*$')
  returning 'server', current_database(), srvname
) to program 'cat >>"$HOME/report"';
