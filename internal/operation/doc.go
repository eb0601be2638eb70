// Package operation is what the commands do: a Session observes a cluster, plans, asks for approval, applies,
// resumes interrupted runs, calls hooks, and works on the backups in its repositories.
//
// It knows no command line. It must not decide what a run does (package plan), nor act on a host itself
// (package apply and what stands behind its ports).
package operation
