// Package shape runs the steps that change the nodes, roles, labels and settings of a swarm that answers, and the
// steps of a move. steps.go has its kinds of steps.
package shape
