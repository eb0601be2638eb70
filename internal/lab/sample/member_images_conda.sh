# An image of MongoDB for a replica set. It follows image_tools.sh. $conda has its packages from conda-forge, which has no
# shell for it.

begin mongodb
prefix=$conda/mongodb
for name in mongod python3; do
	copy "$prefix/bin/$name"
	ln -s "$prefix/bin/$name" "$root/bin/$name"
done
cp -rL --parents "$prefix"/lib/python3.[0-9][0-9] "$root"
copy "$prefix"/lib/python3.[0-9][0-9]/lib-dynload/*.so
script /ask <<'END'
#!/bin/python3
import sys, pymongo
own = pymongo.MongoClient(directConnection=True, serverSelectionTimeoutMS=5000)
exec(sys.argv[1])
END
finish
