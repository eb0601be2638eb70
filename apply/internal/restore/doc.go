// Package restore runs the steps that restore applications: it stages images and data, stops the workloads, swaps the
// data into place, recreates and starts the workloads, and waits until they run. steps.go lists the step kinds.
// give_up.go removes a failed application from the run, and end.go restarts what a failed run has stopped.
package restore
