// Package distance delays the connections between a lab's machines, and counts the round trips that happen in sequence.
//
// Each machine has a logical clock. Bytes carry their sender's clock plus half a trip, and advance the receiver's clock
// to that value. So calls that overlap count once, and time that is spent computing or waiting does not count at all.
// The count is an upper bound: a call that merely begins after another has ended counts as if it had waited for it.
package distance
