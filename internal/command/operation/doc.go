// Package operation is the course of plan and apply. A Session does this for one command:
//
//  1. It loads the configuration and connects to the hosts (session.go), and checks the flags (request.go).
//  2. It finishes or closes interrupted runs (resume.go, abandon.go).
//  3. It observes (observe.go) and plans (plan.go), again after each backup or registry that a plan asks about.
//  4. It asks for approval, and makes the backup that undoes a rollback (approval.go, rollback.go).
//  5. It runs the steps (run.go), compares the result with the backup, and writes what is left to do (ending.go).
//
// It knows no command line, decides no step (package plan), and does not act on a host itself (package apply). The
// packages above it each name the methods that they use, and it reaches them only as Extensions.
package operation
