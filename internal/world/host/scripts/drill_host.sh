# Sets free to the host's available memory, program to its dockerd, and path to a PATH for it. First argument: SERVICE.
service=$1
free=0
while read -r key value _; do
	[ "$key" != MemAvailable: ] || free=$((value * 1024))
done </proc/meminfo

program='' path=$PATH
pid=$(systemctl show -p MainPID --value "$service" 2>/dev/null)
if [ "${pid:-0}" != 0 ]; then
	program=$(readlink "/proc/$pid/exe")
	program=${program% (deleted)}
fi
case ${program##*/} in
*dockerd*) path=${program%/*}:$path ;;
*) program=$(command -v dockerd) || refuse 105 "dockerd is not installed" ;;
esac
