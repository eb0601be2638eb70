# Adds what the helper writes to a restic repository, as one file. Arguments: MACHINE PROGRAM DIR NODE HELPER FILE.
# The helper's order is the line after the password. restic takes a stream that has failed for one that has
# ended, so only the helper's last line says whether the snapshot counts.
guard_machine "$1"
restic_session "$2" "$3"
IFS= read -r order <&3 || refuse 101 "no order has arrived for the helper"
helper=$5
yield_to_applications
(
	unset RESTIC_PASSWORD
	exec 3<&- 4>&-
	printf '%s\n' "$order" | "$helper" host-helper stream
) | run_restic backup --json --host="$4" --stdin --stdin-filename="$6"
