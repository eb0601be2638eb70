-- Adds each sampled e-mail address to the sample of all other columns of addresses that have it. Otherwise the sample
-- of a large table would rarely have one of the few addresses that a small table has copied from it.
create temporary table requeen_sample (database text, label text, value text collate "C");
copy requeen_sample from program 'cat "$HOME/sample"';
delete from requeen_sample where value !~ '^[^@ ]+@[^@ ]+$';
analyze requeen_sample;
select format('copy (select distinct current_database(), %L, %s from %s r where %2$s in (select value from requeen_sample)) '
    'to program %4$L', label, short_text, relation, 'cat >>"$HOME/sample"')
from requeen_columns
where label in (select label from requeen_sample where database = current_database()) \gexec
