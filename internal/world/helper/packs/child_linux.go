package packs

import "syscall"

// childAttributes end restic with this process. It would try the dead port for a quarter of an hour.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
