// Package recovery runs the steps that bring a swarm back: it stops the old managers, restores the swarm state or
// forces a new cluster, and joins hosts. Package restore brings back the application data. steps.go lists the step
// kinds.
package recovery
