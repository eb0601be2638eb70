// Package base has the small packages that know nothing of swarms.
//
//   - diag has errors with their RQ codes and remedies, and hides secrets in messages.
//   - sensitive masks the labels that hold a password or a key.
//   - words writes numbers, lists, times and sizes.
//   - runlog writes RQ_LOG.
//   - savedtext reads text as people's programs save it.
//   - atomicfile writes a file whole or not at all.
//   - process knows whether another process runs, and the free memory.
//   - lists and parallel add to the standard library.
package base
