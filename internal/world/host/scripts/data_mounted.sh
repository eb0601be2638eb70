# Refuses an empty directory whose disk is not mounted. Argument: PATH.
away=$(unmounted_above "$1" 'the directory' && printf '%s' "$why")
[ -z "$away" ] || refuse 101 "$away"
