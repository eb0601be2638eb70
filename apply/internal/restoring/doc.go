// Package restoring decides which applications of a recovery may start before all data is restored, and which sources
// are unpacked together.
//
// It must not write the journal, observe, or change anything: the steps in apply do that.
package restoring
