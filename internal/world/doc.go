// Package world has all that touches hosts and engines.
//
//   - observe asks hosts and repositories, and finds out whether a swarm answers or has stalled.
//   - effects does one step, in the rooms of plan and apply. It also has the order of a stop, the unlock key, and a drill's boot.
//   - source makes consistent copies: when to pause, read again or dump.
//   - engine is Docker's API: how a container, service, network or volume is recorded, created again, named and started.
//   - host is all that happens on a host, with ssh and its host keys, the shell scripts, and the units of systemd.
//   - helper has the Go programs that run on a host.
//   - raftdir reads and prepares a swarm directory and its raft log.
//   - swarmobjects has the specs of a swarm, in the types of Docker's API.
//   - clusterlock is the lock that a swarm keeps.
//   - imagetar finds shared layers in the archives of docker save.
//   - privatedir makes directories in memory for plaintext.
package world
