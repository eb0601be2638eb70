# Prints the boot ID, and how far an installation or a preparation has come. Arguments: its DIRECTORY and UNIT.
# The unit's state is read after the attempt and before the exit status, so that an installation that starts or ends
# meanwhile does not look killed.
install=$1
first_line /proc/sys/kernel/random/boot_id
printf 'boot_id=%s\n' "$line"
for name in attempt version; do
	first_line "$install/$name"
	printf '%s=%s\n' "$name" "$line"
done
! running "$2" || echo running=1
first_line "$install/exit"
printf 'exit=%s\n' "$line"
{ tail -c 2000 "$install/log" | tail -n 10; echo; } 2>/dev/null | while IFS= read -r line; do printf 'log=%s\n' "$line"; done
echo end=
