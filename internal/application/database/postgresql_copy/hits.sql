copy requeen_hits from program 'cat "$HOME/hits"';
copy (select distinct 'survives', current_database(), label from requeen_hits join requeen_columns using (id))
  to program 'cat >>"$HOME/report"';
