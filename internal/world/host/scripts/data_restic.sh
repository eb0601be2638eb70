# Adds a snapshot of what the helper has laid out in a directory. Arguments: MACHINE PROGRAM DIR NODE PARENT FROM HELPER.
# FROM/arguments sets restic's patterns and paths. It ends with restic's status: 3 where files could not be read.
guard_machine "$1"
restic_session "$2" "$3"
# shellcheck disable=SC2034
node=$4 parent=$5 helper=$7
cd -- "$6" || refuse 101 "$6 is gone: requeen's helper has ended"
# shellcheck disable=SC1091
. ./arguments
! restic_has backup --no-scan || set -- --no-scan "$@"
yield_to_applications
run_restic backup --json --host="$node" ${parent:+"--parent=$parent"} "$@"
