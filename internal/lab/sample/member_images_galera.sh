# An image of MariaDB with Galera, and with the programs of its state transfer. It follows database_tools.sh. The arguments
# of /start are options of the server.

begin galera
copy /usr/sbin/mariadbd /usr/bin/mariadb /usr/bin/mariadb-dump /usr/bin/mariadb-backup /usr/bin/mariadb-install-db \
	/usr/bin/my_print_defaults /usr/bin/resolveip /usr/lib/galera/libgalera_smm.so /usr/bin/wsrep_sst_common /usr/bin/wsrep_sst_rsync
for tool in bash env rsync ss ps find xargs awk grep sed cut head tail readlink mktemp timeout nproc; do copy "/usr/bin/$tool"; done
cp -rL --parents /usr/share/mysql "$root"
relational mariadb
script /start <<'END'
#!/bin/sh -e
options='--datadir=/var/lib/mysql --user=mysql --innodb-log-file-size=8M --innodb-buffer-pool-size=32M --skip-name-resolve'
if [ ! -d /var/lib/mysql/mysql ]; then
	mariadb-install-db --basedir=/usr --force $options
	printf '%s;\n' 'create database shop' 'flush privileges' "alter user root@localhost identified by '$MARIADB_ROOT_PASSWORD'" |
		mariadbd $options --bootstrap
fi
exec mariadbd $options "$@"
END
finish
