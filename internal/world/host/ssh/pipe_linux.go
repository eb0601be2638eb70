package ssh

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// WidenPipe lets a pipe hold a megabyte, so that the processes at its ends wake each other less often. Any other file,
// and a pipe that may not grow, stays as it is.
func WidenPipe(pipe syscall.Conn) {
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 1<<20) })
	}
}
