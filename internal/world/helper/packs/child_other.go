//go:build !linux

package packs

import "syscall"

// childAttributes returns nil. All hosts run Linux, so this stub only lets requeen compile for other systems.
func childAttributes() *syscall.SysProcAttr { return nil }
