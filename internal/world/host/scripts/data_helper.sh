# Runs the helper that observes sources while restic reads them. Arguments: MACHINE DIR HELPER.
guard_machine "$1"
oom_score 1000
"$3" host-helper read "$2" || exit # no exec: only a shell reports a kill through ssh
