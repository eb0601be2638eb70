//go:build !linux

package ssh

import "syscall"

// WidenPipe does nothing: only Linux can change a pipe's size.
func WidenPipe(syscall.Conn) {}
