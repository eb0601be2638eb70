package packs

import "syscall"

// childAttributes returns process attributes that kill restic when this process dies. Otherwise restic would retry the
// closed port for 15 minutes.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
