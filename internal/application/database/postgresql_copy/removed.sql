-- Reports the columns that have a value which has left the column of its sample. It also chooses up to 100 of these
-- values for the search within texts, evenly from their columns, and e-mail addresses first.
set session_replication_role = replica;
create temporary table sample (database text, label text, value text collate "C");
create temporary table found (like sample, is_public boolean);
copy sample from program 'cat "$HOME/sample"';
copy found from program 'cat "$HOME/found"';
create temporary table removed as table sample except select database, label, value from found;
copy (select 'removed', count(distinct value) from removed) to program 'cat >>"$HOME/report"';
copy (select distinct 'survives', database, label from found where not is_public and value in (select value from removed))
  to program 'cat >>"$HOME/report"';
copy (
  select distinct unnest(array[value, replace(replace(value, '@', '%40'), '+', '%2b')]) -- also as in a URL
  from (
    select value from removed
    order by row_number() over (partition by database, label) * case when value ~ '@' then 1 else 3 end
    limit 100
  ) chosen
) to program 'cat >"$HOME/removed"';
