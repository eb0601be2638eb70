package ssh

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// EnlargePipeBuffer enlarges a pipe's buffer to one megabyte, so that the processes at its ends wake each other less
// often. It does nothing if the file is not a pipe, or if the pipe may not grow.
func EnlargePipeBuffer(pipe syscall.Conn) {
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 1<<20) })
	}
}
