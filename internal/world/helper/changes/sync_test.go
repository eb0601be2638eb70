package changes

import (
	"errors"
	"syscall"
	"testing"
	"time"
)

func TestASyncThatFailsOrHangsIsRecorded(t *testing.T) {
	t.Setenv("records_dir", t.TempDir())
	if err := syncWithin(time.Hour, func() error { return nil }); err != nil || LastFailure() != 0 {
		t.Fatalf("a good sync: %v", err)
	}
	err := syncWithin(time.Hour, func() error { return syscall.EIO })
	first := LastFailure()
	if !errors.Is(err, ErrNotFlushed) || first == 0 {
		t.Errorf("a failed sync: %v", err)
	}
	err = syncWithin(time.Millisecond, func() error { <-t.Context().Done(); return nil })
	if err == nil || errors.Is(err, ErrNotFlushed) || LastFailure() == first {
		t.Errorf("a sync that hangs: %v", err)
	}
}
