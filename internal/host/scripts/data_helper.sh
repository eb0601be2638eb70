# Runs the helper that observes sources while restic reads them. Arguments: MACHINE DIR HELPER.
guard_machine "$1"
exec "$3" host-helper read "$2"
