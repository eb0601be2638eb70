# What a reboot and an installation share. Arguments: DIR MACHINE CLUSTER TOKEN SERVICE SOCKET, and then their own.
dir=$1 machine=$2 cluster=$3 token=$4 service=$5 socket=$6
shift 6
maintenance=$dir/maintenance
install=$maintenance/install
install_unit=requeen-install.service
need systemctl timeout sync
lock_host
guard_machine "$machine"
guard_token "$cluster" "$token"

# The list of the containers and units to start again is kept out of reach of any start of the engine, until the
# host's mounts are back.
withhold_along() {
	release_along
	note_along
	[ -d "$dir/along" ] || return 0
	{ mkdir -p "$maintenance" && mv -T "$dir/along" "$maintenance/along"; } || refuse 104 "$maintenance can't be written"
}

release_along() {
	[ -d "$maintenance/along" ] || return 0
	if [ -d "$dir/along" ]; then
		cat "$maintenance/along/units" >>"$dir/along/units"
		cat "$maintenance/along/containers" >>"$dir/along/containers"
		rm -rf "$maintenance/along"
	else
		mv -T "$maintenance/along" "$dir/along"
	fi
}
