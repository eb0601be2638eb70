// Package changes makes a copy of a directory one of a single moment. It runs on the directory's host. It notes the
// state of every file before restic reads them, and afterwards sets aside the files that have changed since. It
// never writes to the directory, and knows no container and no repository.
//
// A write through mmap changes a file's times only where its page was clean. So files are flushed after their state
// is noted and before they are read, and the next backup reads every file again that has changed during this one.
package changes
