package sftp

import (
	"io"
	"slices"
	"testing"
)

type writeRecorder struct {
	io.Closer
	writes []string
}

func (r *writeRecorder) Write(p []byte) (int, error) {
	r.writes = append(r.writes, string(p))
	return len(p), nil
}

func TestEachPacketIsPassedOnWholeAndAtOnce(t *testing.T) {
	const withPayload, withoutPayload = "\x00\x00\x00\x0bheadpayload", "\x00\x00\x00\x04head"
	recorder := new(writeRecorder)
	w := &packetWriter{WriteCloser: recorder}
	for _, part := range []string{withPayload[:2], withPayload[2:8], withPayload[8:], withoutPayload} {
		if n, err := w.Write([]byte(part)); n != len(part) || err != nil {
			t.Fatalf("%d bytes of %q are written: %v", n, part, err)
		}
	}
	if !slices.Equal(recorder.writes, []string{withPayload, withoutPayload}) {
		t.Errorf("the writes are %q", recorder.writes)
	}
}
