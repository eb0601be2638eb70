// Package world contains the packages that read and change hosts and Docker engines.
//
//   - observe queries hosts and repositories. It detects a stalled swarm; package cluster judges the other conditions.
//   - effects carries out the steps of a plan with the packages below. Its subpackages mirror those of plan and apply.
//     It also has keyring (the unlock key), scaling (the order in which applications stop), contents (opening and
//     checking a backup), locks, and reach (connections, and how many are used at once).
//   - source makes consistent copies of data: it decides when to pause, read again or dump.
//   - engine wraps Docker's API. It records, recreates, names and starts containers, services, networks and volumes.
//   - keepalive keeps the connections to an engine open, and sends several queries in one round trip.
//   - host runs commands on a host. It covers SSH and host keys, systemd units, and the shell scripts. The scripts
//     probe the host, stop and fence its engine, swap restored data into place, and create a drill's sandbox with its
//     resource limits.
//   - helper provides the Go programs that run on a host. They find changed files, and build a restored tree next to
//     the directory that it replaces.
//   - hostprogram is the entry point of the code on hosts, for both requeen and the smaller requeen-host.
//   - raftdir reads and prepares a swarm directory and its raft log.
//   - swarmobjects interprets the specs of a swarm, in the types of Docker's API.
//   - clusterlock implements the lock that is stored in the swarm.
//   - forge wraps the APIs of GitHub, GitLab and Gitea, and reads the environment of their CI jobs.
//   - imagetar finds shared layers in the archives of docker save.
//   - privatedir creates directories in memory for plaintext.
package world
