// Package restoring decides which applications of a recovery may start before all data are back.
//
// It must not write the journal, observe, or change anything: the steps in apply do that.
package restoring
