package packs

import "syscall"

// killWithParentAttributes returns process attributes that kill restic when this process dies. Otherwise restic would
// retry the closed port for 15 minutes.
func killWithParentAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
