package pgbackup

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
)

func TestFillingDiskEndsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &Backup{session: connect(func(stdin io.Reader, _ io.Writer) error {
			_, err := io.Copy(io.Discard, stdin)
			return err
		})}
		const step = 100 << 20
		free := int64(10 << 30)
		b.AbortIfDiskFills(func() int64 {
			free -= step
			return free
		})
		<-b.session.ended
		if _, err := b.Stop(); !errors.Is(err, errDiskFull) || free >= walReservedFreeBytes || free < walReservedFreeBytes-step {
			t.Errorf("the session has ended with %d bytes free: %v", free, err)
		}
	})
}
