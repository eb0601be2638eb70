// Package recovery runs the steps that bring a swarm back: it holds and fences managers, restores or forces the
// swarm's state, and joins hosts. Their data come back through package restore. steps.go has its kinds of steps.
package recovery
