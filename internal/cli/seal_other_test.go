//go:build !linux

package cli

// seal does nothing where the kernel can't watch a process.
func seal() {}
