# Tells the public keys of the host's own sshd: which of them a client is shown depends on
# the client. For the looks at a host; prints key=value lines.
for f in "${ssh_dir:-/etc/ssh}"/ssh_host_*_key.pub; do
	[ -r "$f" ] && read -r _ key _ <"$f" && printf 'host_key=%s\n' "$key"
done
