// Package restore runs the steps that bring applications back: it stages images and data, stops, swaps, defines and
// starts, and waits until all runs. steps.go has its kinds of steps. give_up.go takes a failed application out of
// the run, and end.go starts again what a failed run has stopped.
package restore
