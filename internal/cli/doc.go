// Package cli is the command line: commands, flags and help.
//
// It is wiring and flags, one file a command. It must not decide
// what a run does (package plan), nor act on a host itself (package apply and
// what stands behind its ports).
package cli
