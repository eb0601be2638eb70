#!/bin/sh
# Runs requeen in the container of docs/start/container.md, as the owner of the working directory.
set -eu

uid=$(id -u) gid=$(id -g)
[ "$uid" != 0 ] || uid=$(stat -c %u .) gid=$(stat -c %g .)

# The home is in memory, since it gets private keys. ssh needs a passwd entry, and finds the home by it.
HOME=$(mktemp -d /dev/shm/home.XXXXXX)
export HOME USER="${USER:-root}" NSS_WRAPPER_PASSWD="$HOME/passwd" NSS_WRAPPER_GROUP=/etc/group
echo "$USER:x:$uid:$gid::$HOME:/bin/sh" >"$NSS_WRAPPER_PASSWD"

# ssh refuses files with a foreign owner or with Windows' modes, so it gets a copy. The copy has no
# carriage returns, no settings that work only outside, and ~/.ssh/ for that directory's path outside.
if [ -d /ssh ]; then
	cp -RL /ssh/. "$HOME/.ssh" || echo "Warning: ssh runs without the files above." >&2
	chmod -R u+rwX,go= "$HOME/.ssh"
	find "$HOME/.ssh" -type f -exec sed -Ei -e 's/\r$//' -e '/^\s*(UseKeychain|IdentityAgent)\b/Id' \
		-e '/^\s*(Include|\w+File)\b/I s,[^[:space:]="]*[/\\]\.ssh[/\\],~/.ssh/,g' {} +
fi

set -- env LD_PRELOAD=libnss_wrapper.so requeen "$@"
become=
if [ "$uid" != "$(id -u)" ]; then
	chown -R "$uid:$gid" "$HOME"
	become="setpriv --reuid=$uid --regid=$gid --keep-groups"
fi

# Journals have to outlive the container. They may hold the key of an import, so git must not take them.
if [ "$(findmnt -no TARGET -T .)" = / ]; then
	echo "Warning: what requeen writes to $PWD is lost with the container. Add to docker run: -v \"\$PWD:$PWD\"" >&2
elif [ -z "${XDG_STATE_HOME:-}" ]; then
	export XDG_STATE_HOME="$PWD/.requeen-state"
	if [ ! -e "$XDG_STATE_HOME" ] && $become test -w .; then
		$become mkdir -p "$XDG_STATE_HOME"
		echo '*' | $become tee "$XDG_STATE_HOME/.gitignore" >/dev/null
	fi
fi

# shellcheck disable=SC2086 # a command and its flags, or nothing
exec $become "$@"
