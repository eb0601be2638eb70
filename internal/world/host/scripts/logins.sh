# Finds the lines that schedules have in authorized_keys. DIR/authorized/NAME names the user
# who has the line of the schedule NAME. Needs first_line.
keys_of() { # USER: sets keys to that user's authorized_keys; fails if there is no such user
	case $1 in '' | [!A-Za-z0-9_]* | *[!A-Za-z0-9_.@-]*) return 1 ;; esac
	eval "keys=~$1"
	case $keys in /*) ;; *) return 1 ;; esac
	keys=${homes_dir:-}${keys%/}/.ssh/authorized_keys
}

is_line_of() { # NAME LINE
	case $2 in '#'*) return 1 ;; *" requeen-schedule-$1") return 0 ;; esac
	return 1
}
