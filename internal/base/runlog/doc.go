// Package runlog writes what a run asked of hosts, engines and repositories, a line for each,
// where RQ_LOG asks for that.
//
// What it must not do:
//   - write what was sent or answered: only what was asked, and the first line of an error
//   - let a run fail, or wait, for its own sake
//   - cost anything while nobody reads: Begin then gives nil, and the methods of that do nothing
package runlog
