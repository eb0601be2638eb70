//go:build !linux

package ssh

import "syscall"

// masterAttr keeps a terminal's interrupt from ssh, which has to outlive the
// first one.
func masterAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true}
}
