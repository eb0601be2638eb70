//go:build !linux

package ssh

import "syscall"

// WidenPipe does nothing on this platform, because only Linux can change the size of a pipe's buffer.
func WidenPipe(syscall.Conn) {}
