package pgbackup

import (
	"errors"
	"time"
)

// diskReserve is the space that stays free for the server's WAL. On a fuller disk it is half of what was free at first.
const diskReserve = 512 << 20

var errDiskFull = errors.New("the disk of its WAL is nearly full, so the server can't keep more WAL for the backup")

// GuardDisk ends the session before the slot fills the server's disk, which would stop the server. free returns the
// free bytes there. GuardDisk may run beside the other methods, and returns when the session ends.
func (b *Backup) GuardDisk(free func() int64) {
	for reserve := min(diskReserve, free()/2); free() >= reserve; {
		select {
		case <-b.session.ended:
			return
		case <-time.After(time.Second):
		}
	}
	b.session.abort(errDiskFull)
}
