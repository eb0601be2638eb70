-- Finds the text columns that have a sampled value as their whole content.
create temporary table requeen_sample (database text, label text, value text collate "C");
copy requeen_sample from program 'cat "$HOME/sample"';
analyze requeen_sample;
set work_mem = '64MB';
select format('copy (select current_database(), label, value, is_public from (select distinct v.* '
    'from %s r, lateral (values %s) v (id, value) where v.value in (select value from requeen_sample)) found '
    'join requeen_columns using (id)) to program %L',
  relation, string_agg(format('(%s, %s)', id, short_text), ', '), 'cat >>"$HOME/found"')
from requeen_columns where relkind <> 'v' and is_text
group by relation \gexec
