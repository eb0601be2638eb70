# Writes the swarm directory of a held host as a tar archive. It counts only when
# nothing started the engine meanwhile. A segment that the log has not begun (*.tmp) is
# 64 MB of zeros, and stays.
surgery "$@"
guard_machine "$machine"
guard_certificate
same_recovery
need_held
[ -d "$swarm" ] || refuse 101 "$swarm is not there"
before=$(invocation)
xattrs=
case $(tar --help 2>/dev/null) in *--xattrs*) xattrs=--xattrs ;; esac
packed tar --sparse --numeric-owner $xattrs --exclude='./.requeen-*' --exclude='./raft/*.tmp' --transform='s,^\.,swarm,S' -cf - -C "$swarm" . || exit
need_held
[ "$(invocation)" = "$before" ] || refuse 101 "the engine was started by somebody else while its directory was read"
