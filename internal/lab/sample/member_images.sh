# Images of stores that have members on several nodes. It follows image_tools.sh.

begin etcd
copy /usr/bin/etcd /usr/bin/etcdctl
finish

begin redis
copy /usr/bin/redis-server /usr/bin/redis-cli
finish
