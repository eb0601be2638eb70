package isolated

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"github.com/elastic/go-seccomp-bpf/arch"
	"github.com/landlock-lsm/go-landlock/landlock"
	"golang.org/x/sys/unix"
)

// detach keeps the terminal from a child, and the files that this process has inherited from its own parent.
func detach(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := unix.CloseRange(3, math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC); err != nil {
		return fmt.Errorf("close_range is not available: %w", err)
	}
	return nil
}

// confine restricts all threads of this process for good. It needs no privilege and no namespace, so it works in an
// ordinary container.
func confine(root string, timeLimit time.Duration, memoryLimitBytes uint64) error {
	if err := limitResources(timeLimit, memoryLimitBytes); err != nil {
		return fmt.Errorf("the resource limits can't be set: %w", err)
	}
	// The first version of Landlock is enough, because the filter refuses everything that later versions control.
	if err := landlock.V1.RestrictPaths(landlock.RODirs(root)); err != nil {
		return fmt.Errorf("access to files can't be restricted: %w", err)
	}
	if err := filterSystemCalls(); err != nil {
		return fmt.Errorf("system calls can't be restricted: %w", err)
	}
	return nil
}

func limitResources(timeLimit time.Duration, memoryLimitBytes uint64) error {
	// The runtime has already reserved much address space that it does not use, so the limit is added to that.
	sizes, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	var reservedPages uint64
	if _, err := fmt.Sscan(string(sizes), &reservedPages); err != nil {
		return err
	}
	debug.SetMemoryLimit(int64(memoryLimitBytes / 2))
	for resource, limit := range map[int]uint64{
		unix.RLIMIT_AS:   reservedPages*uint64(os.Getpagesize()) + memoryLimitBytes,
		unix.RLIMIT_CORE: 0,
		// The parent ends the child earlier. This limit is for a child whose parent was killed.
		unix.RLIMIT_CPU: 2*uint64(timeLimit.Seconds()) + 2,
	} {
		var current unix.Rlimit
		if err := unix.Getrlimit(resource, &current); err != nil {
			return err
		}
		limit = min(limit, current.Max)
		if err := unix.Setrlimit(resource, &unix.Rlimit{Cur: limit, Max: limit}); err != nil {
			return err
		}
	}
	return nil
}

// allowedSystemCalls is what the runtime needs, and what reads files. Some names exist on only one architecture.
var allowedSystemCalls = []string{
	"read", "pread64", "write", "close", "lseek", "openat", "getdents64", "readlinkat", "getcwd",
	"fstat", "fstatat", "newfstatat",
	"mmap", "munmap", "mprotect", "madvise", "brk",
	"futex", "sched_yield", "sched_getaffinity", "set_robust_list", "rseq", "exit", "exit_group",
	"rt_sigaction", "rt_sigprocmask", "rt_sigreturn", "sigaltstack", "restart_syscall",
	"epoll_create1", "epoll_ctl", "epoll_pwait", "eventfd2",
	"clock_gettime", "gettimeofday", "nanosleep", "clock_nanosleep", "getrandom",
	"getpid", "gettid", "getuid", "geteuid",
}

// filterSystemCalls makes every other call fail, so the process can't open a socket, start a program, or reach another
// process.
func filterSystemCalls() error {
	architecture, err := arch.GetInfo("")
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(slices.Clone(allowedSystemCalls), func(name string) bool {
		_, exists := architecture.SyscallNames[name]
		return !exists
	})
	onlyIf := func(name string, argument uint32, is seccomp.Operation, value uint64) seccomp.SyscallGroup {
		conditions := seccomp.ArgumentConditions{{Argument: argument, Operation: is, Value: value}}
		return seccomp.SyscallGroup{Action: seccomp.ActionAllow,
			NamesWithCondtions: []seccomp.NameWithConditions{{Name: name, Conditions: conditions}}}
	}
	runtime.LockOSThread() // The thread that loads the filter must be the one that has given up new privileges.
	defer runtime.UnlockOSThread()
	return seccomp.LoadFilter(seccomp.Filter{NoNewPrivs: true, Flag: seccomp.FilterFlagTSync, Policy: seccomp.Policy{
		DefaultAction: seccomp.ActionErrno,
		Syscalls: []seccomp.SyscallGroup{
			{Action: seccomp.ActionAllow, Names: names},
			// In a build with cgo, the C library falls back to clone only after this error.
			{Action: seccomp.ActionErrno | seccomp.Action(unix.ENOSYS), Names: []string{"clone3"}},
			onlyIf("clone", 0, seccomp.BitsSet, unix.CLONE_THREAD),
			onlyIf("tgkill", 0, seccomp.Equal, uint64(os.Getpid())),
			onlyIf("fcntl", 1, seccomp.LessOrEqual, unix.F_SETFL), // F_SETOWN would signal another process.
		},
	}})
}
