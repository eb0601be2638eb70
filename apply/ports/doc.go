// Package ports is what a run asks of the world: to look at it, to act on hosts and on the swarm, to
// keep backups and locks, and to tell people what happens.
//
// Package apply runs plans through these ports, internal/world/effects implements them, and applytest fakes
// them. It must not act or decide: it holds interfaces, what is told of a step, and the errors by which
// a port says what is in the way. Nothing secret passes through it: secrets stay behind the ports.
package ports
