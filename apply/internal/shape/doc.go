// Package shape runs the steps that change the nodes, roles, labels and settings of a running swarm, and the steps
// that move applications to another cluster. steps.go lists the step kinds.
package shape
