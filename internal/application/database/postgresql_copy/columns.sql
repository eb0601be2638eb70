-- Lists the columns that can hold text. A table stands for its partitions.
-- The expressions text and short_text give a value in lower case, the second only if it could be in the sample.
set session_replication_role = replica;
select 'set jit = off' from pg_settings where name = 'jit' \gexec
create temporary table requeen_columns as
select row_number() over () as id, c.oid::regclass as relation, c.relkind, label, t.typcategory = 'S' as is_text,
  exists (select from pg_constraint where conrelid = c.oid and contype = 'f' and a.attnum = any (conkey)) as is_reference,
  array[label, 'public.' || label] && string_to_array(:'public', chr(10)) as is_public,
  format('lower(%s collate "C")', expression) as text,
  format('case when octet_length(%1$s) between 6 and 200 then lower(%1$s collate "C") end', expression) as short_text
from pg_class c
  join pg_namespace n on n.oid = c.relnamespace
  join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped and a.attinhcount = 0
  join pg_type t on t.oid = a.atttypid,
  concat_ws('.', nullif(n.nspname, 'public'), c.relname, a.attname) label,
  format(case t.typname when 'bytea' then 'encode(r.%I, ''escape'')' else 'r.%I::text' end, a.attname) expression
where c.relkind in ('r', 'p', 'm', 'v') and c.relispopulated
  and (n.nspname !~ '^pg_' and n.nspname <> 'information_schema' or c.oid = 'pg_largeobject'::regclass)
  and not (c.relkind = 'v' and exists (select from pg_depend where objid = c.oid and deptype = 'e'))
  and t.typcategory not in ('B', 'D', 'E', 'G', 'N', 'R', 'T', 'V') and t.typname not in ('uuid', 'vector');
