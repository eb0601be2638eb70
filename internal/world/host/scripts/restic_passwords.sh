# Prints the passwords that this host keeps under names with a prefix. It changes nothing, and the caller knows
# the right one by its digest, so any machine may answer. Arguments: DIR PREFIX.
for file in "$1/restic/$2"*; do
	! [ -f "$file" ] || cat "$file"
done
