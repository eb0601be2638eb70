// Package engine asks one Docker engine about itself and about its swarm, and
// makes the calls that change them: unlock, init, join, leave, and updates of
// the swarm and its nodes. It also creates and starts containers: holders, restored standalone
// containers, and temporary ones that run a command. It is the only importer of the Docker client.
//
// It must not choose a host, open a connection by itself (the caller brings the
// dialer), wait for a state to be reached, log, or keep an unlock key or a join
// token; neither is ever in an error. It must not try again, but for one more
// reading and writing where somebody wrote in between, and then nothing was
// written before. It must not change anything but by the calls whose name says
// so, and it knows nothing of the configuration.
//
// Only some calls on containers have a timeout of their own. Calls to the swarm end with the caller's
// context alone, since a swarm without a quorum holds its callers for 20 s and an unlock
// without one holds the engine's control mutex for good.
//
// What is assumed of engines, here and elsewhere, and how a new version is tried, stands in
// internal/README.md.
package engine
