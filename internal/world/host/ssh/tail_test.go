package ssh

import (
	"bytes"
	"strings"
	"testing"
)

func TestTailKeepsBothEnds(t *testing.T) {
	b := &tail{max: 8}
	for _, s := range []string{"begin", strings.Repeat("x", 100), "the end"} {
		if n, err := b.Write([]byte(s)); n != len(s) || err != nil {
			t.Fatal(n, err)
		}
	}
	if got := b.String(); !bytes.HasPrefix([]byte(got), []byte("begin")) || !strings.HasSuffix(got, "the end") || len(got) > 16 {
		t.Errorf("kept %q", got)
	}
}
