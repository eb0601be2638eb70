// Package runfiles groups the files that a run keeps on the operator's machine.
//
//   - planfile encodes a saved plan, and computes the digest by which it is approved.
//   - journal records what a run has begun and done, so that an interrupted run can be finished.
package runfiles
