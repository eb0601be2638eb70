package ssh

import "strconv"

// Sandbox identifies a throw-away host inside a machine.
type Sandbox struct {
	PID int    // of its first process, as the machine numbers it
	ID  string // random; only the sandbox has a directory of this name
}

func (s *Sandbox) dir() string { return "/run/sandbox-" + s.ID }

// Socket returns the path of the engine's socket inside the sandbox.
func (s *Sandbox) Socket() string { return s.dir() + "/engine.sock" }

// enterScript works relative to the process's directory in /proc. That directory stays bound to the process
// that was checked, even if another one gets its number.
const enterScript = `cd "/proc/$1" 2>/dev/null && [ -d "root$2" ] || { echo "requeen: the sandbox has ended" >&2; exit 117; }
shift 2
for group in root/sys/fs/cgroup/init root/sys/fs/cgroup/*/init; do
	[ ! -d "$group" ] || echo 0 >"$group/cgroup.procs" || exit 117
done
echo 1000 >/proc/self/oom_score_adj
exec env -i PATH="$PATH:/usr/sbin:/sbin" LC_ALL=C HOME=/root \
	nsenter --mount=ns/mnt --net=ns/net --pid=ns/pid --ipc=ns/ipc --uts=ns/uts --cgroup=ns/cgroup -- /bin/sh -c "$@"`

// enter returns a command for the machine that runs c inside the sandbox, or fails.
func (s *Sandbox) enter(c Command) Command {
	c.Args = append([]string{strconv.Itoa(s.PID), s.dir(), c.Script, "requeen"}, c.Args...)
	c.Script, c.Root = enterScript, true
	return c
}
