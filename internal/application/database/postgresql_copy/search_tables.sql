select statement from requeen_searches where relkind <> 'v' \gexec
