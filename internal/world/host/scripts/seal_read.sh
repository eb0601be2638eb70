# Prints the state of a host's packet filter as key=value lines. Arguments: DIR UNIT.
PATH=$PATH:/usr/sbin:/usr/bin:/sbin:/bin:/run/current-system/sw/bin
seal=$1/seal
if [ -e "$seal/filter" ]; then
	digest=$(sha256sum <"$seal/filter") || exit
	echo "filter=${digest%% *}"
	[ ! -e "$seal/allowed" ] || while read -r text _; do echo "allowed=$text"; done <"$seal/allowed"
	case $(systemctl show -p ExecStartPre "$2") in *"$seal/filter load"*)
		! sh "$seal/filter" check || echo loaded=yes
		;;
	esac
fi
echo end=yes
