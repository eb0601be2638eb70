// Package restore holds the pure parts of a restore of applications: the swarm's record of it, which steps belong to
// which application, and whether a service or a container runs.
//
// It must not write the journal, observe, or change anything: the files restore_*.go of package apply do that.
package restore
