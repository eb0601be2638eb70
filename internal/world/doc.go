// Package world has all that touches hosts and engines.
//
//   - observe asks hosts and repositories. It detects a stalled swarm; cluster judges the other conditions.
//   - effects joins the packages below into steps, in the rooms of plan and apply. Its own parts are keyring (the unlock key),
//     scaling (the order of a stop), contents (opening and checking a backup), locks, and reach (connections, and how many at once).
//   - source makes consistent copies: when to pause, read again or dump.
//   - engine is Docker's API: how a container, service, network or volume is recorded, created again, named and started.
//   - host is all that happens on a host: ssh and its host keys, the units of systemd, and the shell scripts. Those probe the host,
//     stop and fence its engine, swap restored data into place, and make the sandbox of a drill with its limits.
//   - helper has the Go programs that run on a host: they find changed files, and build a restored tree beside its place.
//   - raftdir reads and prepares a swarm directory and its raft log.
//   - swarmobjects has the specs of a swarm, in the types of Docker's API.
//   - clusterlock is the lock that a swarm keeps.
//   - forge is the API of GitHub, GitLab and Gitea, and the environment of their CI jobs.
//   - imagetar finds shared layers in the archives of docker save.
//   - privatedir makes directories in memory for plaintext.
package world
