# data.sh adds a snapshot to a restic repository. Arguments: PROGRAM DIR NODE PARENT COMPARISON SKIP, then
# those of data.sh. COMPARISON is an option of restic, SKIP a file with patterns; both may be empty.
# It ends with restic's status: 3 where files could not be read.
restic_session "$1" "$2"
node=$3 parent=$4 comparison=$5 skip=$6
shift 6

# Mount points are left out by their names. restic's --one-file-system would also drop each file that shows
# another device than its directory, as all do on overlayfs.
by_name=1

literal() { # TEXT: sets literal to the pattern that matches only the text
	rest=$1 literal=
	while [ -n "$rest" ]; do
		case $rest in [][\\*?]*) literal=$literal\\ ;; esac
		literal=$literal${rest%"${rest#?}"} rest=${rest#?}
	done
}

# A directory is saved by its name: of "." restic would not keep the owner and the mode.
archive() { # OPTION… NAME, as for tar
	literal "$(pwd -P)"
	for word; do
		shift
		name=$word
		case $word in
		--exclude=./*) set -- "$@" "--exclude=$literal/${word#--exclude=./}" ;;
		--exclude=\*/*) set -- "$@" "--exclude=$literal/**/${word#--exclude=\*/}" ;;
		esac
	done
	set -- "$@" ${comparison:+"$comparison"} ${skip:+"--exclude-file=$skip"}
	! restic_has backup --no-scan || set -- "$@" --no-scan
	(
		if [ "$name" = . ]; then
			name=$(pwd -P) && [ "$name" != / ] && cd -P .. || refuse 101 "restic can't store $name as a whole"
		fi
		run_restic backup --json --host="$node" ${parent:+"--parent=$parent"} "$@" "./${name##*/}"
	)
}
