-- Finds the text columns that have a sampled value as their whole content.
create temporary table requeen_sample (database text, label text, value text collate "C");
copy requeen_sample from program 'cat "$HOME/sample"';
analyze requeen_sample;
set work_mem = '64MB';
select format('copy (select current_database(), label, value, is_public from (select distinct v.* '
    'from (select unnest(%L::bigint[]) id, unnest(array[%s]) as value from %s r) v '
    'where v.value in (select value from requeen_sample)) found join requeen_columns using (id)) to program %L',
  array_agg(id), string_agg(short_text, ', '), relation, 'cat >>"$HOME/found"')
from requeen_columns where relkind <> 'v' and is_text
group by relation \gexec
