package pgbackup

import (
	"errors"
	"time"
)

// walReservedFreeBytes is the number of bytes that must stay free on the disk of the server's WAL. On a fuller disk, the
// reserve is half of the space that was free at the start.
const walReservedFreeBytes = 512 << 20

var errDiskFull = errors.New("the disk of its WAL is nearly full, so the server can't keep more WAL for the backup")

// AbortIfDiskFills aborts the backup before the WAL that the replication slot retains fills the disk, which would stop
// the server. The function free returns the free bytes on that disk. AbortIfDiskFills may run concurrently with the
// other methods, and returns when the session ends.
func (b *Backup) AbortIfDiskFills(free func() int64) {
	for reserve := min(walReservedFreeBytes, free()/2); free() >= reserve; {
		select {
		case <-b.session.ended:
			return
		case <-time.After(time.Second):
		}
	}
	b.session.abort(errDiskFull)
}
