-- Makes a statement for each table and view that notes the columns which have a removed value anywhere in them.
-- It must be a whole word, with or without the escapes of COPY, JSON, bytea and URLs.
create temporary table requeen_searched (relation oid);
create temporary table requeen_hits (id bigint);
copy requeen_hits to program 'cat >"$HOME/hits"';
create temporary table requeen_searches as
select relation, relkind,
  format('copy (select * from (select unnest(%L::bigint[]) id, unnest(array[%s]) as value from (select * from %s %s) r) v '
      'where octet_length(v.value) >= 6) to program %L; insert into requeen_searched values (%s)',
    array_agg(id), string_agg(text, ', '), relation, case relkind when 'v' then 'limit 10000' end,
    E'matches() { grep -F "$@" -f "$HOME/removed" || [ $? = 1 ] || : >"$HOME/failed"; }; '
      'matches | { sed -E ''p; s/[\\\\]+([nrtbfv]|[0-7]{3}|u[0-9a-f]{4})/ /g; '
      's/%(2[0267cf]|3[a-f]|5[bd]|0[9ad])/ /g'' || : >"$HOME/failed"; } | '
      'matches -w | cut -f1 | sort -u >>"$HOME/hits"',
    relation::oid) as statement
from requeen_columns where not is_public
group by relation, relkind;
