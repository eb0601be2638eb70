//go:build !linux

package ssh

import "syscall"

// EnlargePipeBuffer does nothing on this platform, because only Linux can change the size of a pipe's buffer.
func EnlargePipeBuffer(syscall.Conn) {}
