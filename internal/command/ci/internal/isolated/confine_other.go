//go:build !linux

package isolated

import (
	"errors"
	"os/exec"
	"time"
)

var errNotLinux = errors.New("only Linux can confine a process")

func detach(*exec.Cmd) error { return errNotLinux }

func confine(string, time.Duration, uint64) error { return errNotLinux }
