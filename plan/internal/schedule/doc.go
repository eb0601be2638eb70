// Package schedule plans the systemd timers that run backups on a host, and the SSH logins that those runs need. A plan
// that restores the swarm or data only announces them, and a later plan installs them. The entry points are in
// phases.go.
package schedule
