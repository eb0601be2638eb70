# An image postgresVERSION for each of $versions. It follows image_tools.sh. $conda has their packages from conda-forge.
# shellcheck disable=SC2154 # the scripts before it set the variables

for version in $versions; do
	begin "postgres$version"
	prefix=$conda/postgres$version
	names='postgres initdb pg_controldata psql pgbench pg_basebackup'
	[ "$version" -lt 14 ] || names="$names pg_amcheck"
	for name in $names; do
		copy "$prefix/bin/$name"
		ln -s "$prefix/bin/$name" "$root/bin/$name"
	done
	modules=$("$prefix/bin/pg_config" --pkglibdir)
	copy "$modules/plpgsql.so" "$modules/dict_snowball.so" "$modules/amcheck.so" "$modules"/*_and_*.so "$modules"/euc2004*.so
	tar -c --exclude=terminfo --exclude=man --exclude=doc -C / "${prefix#/}/share" | tar -x -C "$root"
	printf 'root:x:0:0::/tmp:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n' >"$root/etc/passwd"
	install -d -o 999 -g 999 "$root/var/lib/postgresql"
	finish
done
