// Package base groups the small utility packages that are independent of Docker Swarm.
//
//   - diag provides errors with RQ codes and remedies, and hides secrets in messages.
//   - sensitive masks the values of labels that hold a password or a key.
//   - words formats numbers, lists, times and sizes for messages.
//   - cmdline writes the commands that messages recommend, quoted for a shell.
//   - goaltext turns a plan's unmet goals into sentences.
//   - runlog writes the debug log that RQ_LOG enables.
//   - savedtext normalises the encoding and line endings of text files.
//   - jsonlimit refuses JSON documents whose items would exhaust the memory.
//   - egress parses the destinations to which the containers of a copy may connect.
//   - atomicfile writes a file completely or not at all.
//   - process checks whether another process is running, and measures and limits memory use.
//   - lists provides slice helpers that the standard library lacks.
//   - parallel calls a function concurrently for the items of a slice.
package base
