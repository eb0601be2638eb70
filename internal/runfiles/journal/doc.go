// Package journal keeps on the disk what a run has begun and done, so that a run which was cut can be
// finished: a file of records for each plan, which one process at a time appends to.
//
// It must not act, decide or print, and it knows no run: what its records mean for the steps to come is
// for package apply to say. Nothing secret is in a record.
package journal
