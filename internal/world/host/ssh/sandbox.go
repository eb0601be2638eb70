package ssh

import "strconv"

// Sandbox identifies a disposable, isolated host that runs inside a real machine.
type Sandbox struct {
	// PID is the ID of the sandbox's first process, in the real machine's PID namespace.
	PID int
	// ID is a random string. It is part of the name of a directory that exists only inside the sandbox.
	ID string
}

func (s *Sandbox) runDir() string { return "/run/sandbox-" + s.ID }

// EngineSocketPath returns the path of the engine's socket inside the sandbox.
func (s *Sandbox) EngineSocketPath() string { return s.runDir() + "/engine.sock" }

// enterSandboxScript enters a sandbox's namespaces and cgroup, and runs a command there. It uses paths relative to the
// /proc directory of the sandbox's first process. That directory stays bound to the process that was checked, even if
// another process reuses the PID.
const enterSandboxScript = `cd "/proc/$1" 2>/dev/null && [ -d "root$2" ] || { echo "requeen: the sandbox has ended" >&2; exit 117; }
shift 2
for group in root/sys/fs/cgroup/init root/sys/fs/cgroup/*/init; do
	[ ! -d "$group" ] || echo 0 >"$group/cgroup.procs" || exit 117
done
echo 1000 >/proc/self/oom_score_adj
exec env -i PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C HOME=/root \
	nsenter --mount=ns/mnt --net=ns/net --pid=ns/pid --ipc=ns/ipc --uts=ns/uts --cgroup=ns/cgroup -- /bin/sh -c "$@"`

// wrapCommand returns a command for the real machine that runs c inside the sandbox. The command fails if the sandbox
// has ended.
func (s *Sandbox) wrapCommand(c Command) Command {
	c.Args = append([]string{strconv.Itoa(s.PID), s.runDir(), c.Script, "requeen"}, c.Args...)
	c.Script, c.Root = enterSandboxScript, true
	return c
}
