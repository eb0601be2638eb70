# Begins a script that writes the root file systems of images into $OUT/images. It follows layer.sh, which has
# installed their programs in $R, so that the machine gets neither a package nor a server.
mkdir "$OUT/images" "$R/tmp/images"
mount --bind "$OUT/images" "$R/tmp/images"
chroot "$R" sh -eu <<'IMAGES'
umask 022
pg=/usr/lib/postgresql/15

# copy puts files into the image at their own paths, with the libraries that they load.
copy() {
	for file in "$@" $(ldd "$@" 2>/dev/null | grep -o '/[^ ]* (0x' | cut -d ' ' -f 1 | sort -u); do
		install -D "$file" "$root$file"
	done
}

# begin starts an image that has a shell and its tools.
begin() {
	root=/tmp/$1
	mkdir -p "$root/bin" "$root/etc" "$root/www/cgi-bin"
	mkdir -m 1777 "$root/tmp"
	copy /bin/busybox
	for tool in $(/bin/busybox --list | grep -vx busybox); do ln -s busybox "$root/bin/$tool"; done
	echo "$1" >"$root/etc/image"
}

# script writes standard input as a program of the image.
script() {
	cat >"$root$1"
	chmod 755 "$root$1"
}

finish() { tar -cf "/tmp/images/${root##*/}.tar" -C "$root" .; }
