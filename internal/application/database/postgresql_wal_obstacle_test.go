package database

import (
	"strings"
	"testing"
)

func TestSegmentsThatCannotBeHashedAreRefused(t *testing.T) {
	status := WALStatus{Version: 15, IsSuperuser: true, WALLevel: "replica", KeepLimitBytes: 10 << 30, HasFreeSlot: true}
	for size, isRefused := range map[uint64]bool{16 << 20: false, 512 << 20: false, 1 << 30: true} {
		status.SegmentBytes = size
		if cause, remedy := status.Obstacle(); (cause != "") != isRefused || isRefused && !strings.Contains(remedy, "--wal-segsize") {
			t.Errorf("segments of %d bytes: %q, %q", size, cause, remedy)
		}
	}
}
