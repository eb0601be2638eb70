package changes

import (
	"errors"
	"syscall"
	"testing"
	"time"
)

func TestASyncThatFailsOrHangsIsRecorded(t *testing.T) {
	t.Setenv("records_dir", t.TempDir())
	if err := syncWithTimeout(time.Hour, func() error { return nil }); err != nil || LastSyncFailureUnixNano() != 0 {
		t.Fatalf("a good sync: %v", err)
	}
	err := syncWithTimeout(time.Hour, func() error { return syscall.EIO })
	first := LastSyncFailureUnixNano()
	if !errors.Is(err, ErrSyncFailed) || first == 0 {
		t.Errorf("a failed sync: %v", err)
	}
	err = syncWithTimeout(time.Millisecond, func() error { <-t.Context().Done(); return nil })
	if err == nil || errors.Is(err, ErrSyncFailed) || LastSyncFailureUnixNano() == first {
		t.Errorf("a sync that hangs: %v", err)
	}
}
