package archive

import (
	"bytes"
	"testing"
)

func TestDecompressWithinKeepsToTheBuffer(t *testing.T) {
	content := bytes.Repeat([]byte("row "), 1<<18)
	var withoutSize bytes.Buffer // a streamed frame does not declare its size
	if err := Compress(&withoutSize, bytes.NewReader(content), 1); err != nil {
		t.Fatal(err)
	}
	for _, frame := range [][]byte{CompressAll(content), withoutSize.Bytes()} {
		if got, err := DecompressWithin(make([]byte, 0, len(content)), frame); err != nil || !bytes.Equal(got, content) {
			t.Errorf("a buffer of the right size: %d bytes, %v", len(got), err)
		}
		if _, err := DecompressWithin(make([]byte, 0, len(content)-1), frame); err == nil {
			t.Error("the buffer has grown")
		}
	}
}
