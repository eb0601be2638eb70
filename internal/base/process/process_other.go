//go:build !linux

package process

// This is zero: here no process is provably gone.
func This() ID { return ID{} }

func gone(int, uint64) bool { return false }
