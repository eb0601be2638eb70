-- Samples up to 100 distinctive values of each text column, from about 32 pages of its table. The values of a foreign
-- key belong to the column that it refers to.
create temporary table requeen_cells (id bigint, value text collate "C");
select format('insert into requeen_cells select v.* from (select * from %s tablesample system (%s) limit 5000) r, '
    'lateral (values %s) v (id, value) where v.value is not null',
  relation, least(100, 100 * 32 * 8192.0 / (pg_relation_size(relation) + 1)),
  string_agg(format('(%s, %s)', id, short_text), ', '))
from requeen_columns where relkind in ('r', 'p') and is_text and not is_reference
group by relation \gexec
copy (
  select current_database(), label, value
  from (
    select id, value, row_number() over (partition by id order by random()) as rank
    from requeen_cells
    where value !~ '[[:cntrl:]]|^ | $' and strpos(value, chr(92)) = 0
    group by id, value
    having value ~ '^[^@ ]+@[^@ ]+[.][a-z]+$'
      or count(*) <= 2 and octet_length(value) >= 8 and value ~ '[0-9 ]' and value !~ '^[0-9]{4}-[0-9]{2}-[0-9]{2}'
  ) distinctive join requeen_columns using (id)
  where rank <= 100
) to program 'cat >>"$HOME/sample"';
