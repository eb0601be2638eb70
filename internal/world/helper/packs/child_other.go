//go:build !linux

package packs

import "syscall"

// killWithParentAttributes returns nil. All hosts run Linux, so this stub only lets requeen compile for other systems.
func killWithParentAttributes() *syscall.SysProcAttr { return nil }
