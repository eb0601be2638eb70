// Package schedule plans the timers that run backups on a host, and the ssh logins that those runs need.
// A plan that brings the swarm or data back only announces them. phases.go is its entry.
package schedule
