// Package cli defines requeen's commands, flags and help. The packages below internal/command implement the commands.
//
// Each command is in a file that is named after it, such as cmd_backup_verify.go for requeen backup verify. The files
// flags_*.go define shared flags, args*.go validate the command line, init_*.go support requeen init, and help_*.go
// render the help and the man pages.
package cli
