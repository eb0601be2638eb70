// The program bench measures what requeen costs, next to what one would do without it: time, downtime, memory, storage
// and downloads. sections.go lists what is measured. make bench runs it; it needs what a lab needs.
//
// What is compared is measured in one run, on the same manager or on the
// same nodes, and is judged by the ratios of each round, not by times of
// different days. Results are kept beside it: results.json has every single
// value, and results.md and docs/reference/performance.md are rendered from that.
//
// # What this program must not do
//
// It drives the built program from outside and measures none of its packages, so that
// what is measured is what is shipped: it imports some only to read and write
// manifests. It must not throw a value away, nor try
// a round again because its value is not liked: a round counts, or the whole
// section fails. It must not hold a secret of a real swarm; all it sees is a
// lab's.
package main
