-- Refreshes the populated materialized views, each after those that it reads.
with recursive depths (relation, depth) as (
  select oid, 0 from pg_class where relkind = 'm'
  union
  select r.ev_class, depth + 1
  from depths
    join pg_depend d on d.refobjid = relation and d.refclassid = 'pg_class'::regclass and d.classid = 'pg_rewrite'::regclass
    join pg_rewrite r on r.oid = d.objid and r.ev_class <> relation
  where depth < 100
)
select format('refresh materialized view %s', relation::regclass)
from depths join pg_class c on c.oid = relation
where relkind = 'm' and relispopulated
group by relation order by max(depth) \gexec
