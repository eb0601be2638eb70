#!/bin/sh
# Runs the configured install command as a transient unit, and leaves its output and exit status next to this file.
# Some packages don't restart the engine, so this script does. Call: unit.sh [SERVICE]. A preparation names none.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin:/run/current-system/sw/bin
here=$(cd "$(dirname "$0")" && pwd) || exit 1
service=$1
REQUEEN_ENGINE_VERSION=$(cat "$here/version")
export PATH REQUEEN_ENGINE_VERSION HOME="${HOME:-/root}" DEBIAN_FRONTEND=noninteractive
exec >"$here/log" 2>&1 </dev/null

[ -z "$service" ] || before=$(systemctl show -p InvocationID "$service")
/bin/sh "$here/command.sh"
status=$?
if [ $status -eq 0 ] && [ -n "$service" ] && [ "$(systemctl show -p InvocationID "$service")" = "$before" ]; then
	systemctl daemon-reload
	systemctl reset-failed "$service"
	systemctl restart "$service"
	status=$?
fi
echo $status >"$here/exit"
