-- A view stores nothing, so one that fails is only reported.
set default_transaction_read_only = on;
set statement_timeout = '5s';
\set ON_ERROR_STOP off
select statement from requeen_searches where relkind = 'v' \gexec
\set ON_ERROR_STOP on
reset statement_timeout;
copy (
  select 'unsearched', current_database(), relation from requeen_searches
  where relkind = 'v' and relation::oid not in (table requeen_searched)
) to program 'cat >>"$HOME/report"';
