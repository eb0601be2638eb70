// Package cli is the command line: commands, flags and help. What a command does is in package operation,
// or in the package of its capability.
//
// The file of a command has its name: cmd_backup_verify.go for requeen backup verify. flags_*.go have the flags
// that several commands share, args*.go the checks of what was typed, and help_*.go make help and manual pages.
package cli
