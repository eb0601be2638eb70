// Package changes detects and copies the files that change while restic reads a directory, so that the backup shows
// the directory at a single point in time. The package runs on the directory's host. It records the state of every
// file before restic starts, and afterwards copies the files that differ from that baseline. For a full archive it does
// so first, and then writes the archive itself. It never writes to the directory, and knows nothing about containers
// or repositories.
//
// A write through mmap updates a file's timestamps only if the page was clean. Files are therefore flushed after their
// state is recorded and before they are read, and the next backup rereads every file that changed during this one.
package changes
