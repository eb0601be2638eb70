# Reports the login of this connection, and what schedules have here for theirs; changes nothing.
list_access() {
	connection=$SSH_CONNECTION
	if [ -z "$connection" ] && [ -n "$SUDO_USER" ]; then # sudo has the variable, and does not pass it on
		connection=$(tr '\0' '\n' 2>/dev/null <"/proc/${REQUEEN_LOGIN_PID:-$PPID}/environ" | while IFS= read -r variable; do
			[ "${variable%%=*}" != SSH_CONNECTION ] || printf %s "$variable"
		done)
	fi
	printf 'access.login=%s %s\n' "${SUDO_USER:-${USER:-root}}" "${connection##* }"
	for r in "$dir"/authorized/*:*; do
		first_line "$r" || continue
		user=$line found=
		keys_of "$user" && [ -f "$keys" ] && while IFS= read -r line || [ -n "$line" ]; do
			! is_line_of "${r##*/}" "$line" || found=$found$line
		done <"$keys"
		printf 'access.grant=%s %s %s\n' "${r##*/}" "$user" "$found"
	done
	for r in "$dir"/schedules/*:*/ssh; do
		[ -d "$r" ] || continue
		name=${r%/ssh} line=
		[ -s "$r/key" ] && [ -s "$r/config" ] && first_line "$r/key.pub"
		printf 'access.key=%s %s\n' "${name##*/}" "$line"
		for f in "$r"/nodes/*.conf; do
			first_line "$f" && [ -f "${f%.conf}.known_hosts" ] || continue
			printf 'access.route=%s' "${line#'# '}"
			while read -r _ _ key; do printf ' %s' "$key"; done <"${f%.conf}.known_hosts"
			echo
		done
	done
}
