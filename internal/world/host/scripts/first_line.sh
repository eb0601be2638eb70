first_line() { # FILE: sets line, to nothing where there is none; costs no process
	line=
	{ IFS= read -r line <"$1"; } 2>/dev/null
}
