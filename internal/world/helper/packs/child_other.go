//go:build !linux

package packs

import "syscall"

// childAttributes returns none: every host has Linux.
func childAttributes() *syscall.SysProcAttr { return nil }
