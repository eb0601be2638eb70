package ssh

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestOnlyABulkInputWidensItsPipe(t *testing.T) {
	for size, wantsWide := range map[int]bool{pipeEnlargementThresholdBytes - 1: false, pipeEnlargementThresholdBytes: true, 2*pipeEnlargementThresholdBytes + 7: true} {
		sent := make([]byte, size)
		_, _ = rand.Read(sent)
		from, to, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			copyInputToPipe(to, bytes.NewReader(sent))
			_ = to.Close()
		}()
		received, err := io.ReadAll(from)
		if err != nil || !bytes.Equal(received, sent) {
			t.Errorf("of %d bytes %d have arrived: %v", size, len(received), err)
		}
		if holds, err := unix.FcntlInt(from.Fd(), unix.F_GETPIPE_SZ, 0); err != nil || (holds > 16*os.Getpagesize()) != wantsWide {
			t.Errorf("after %d bytes the pipe holds %d: %v", size, holds, err)
		}
		_ = from.Close()
	}
}
