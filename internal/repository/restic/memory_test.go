package restic

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestIndexIsDecodedBlobByBlob(t *testing.T) {
	const index = `{"supersedes":["0"],"packs":[{"id":"a","blobs":[{"id":"1"},{"id":"2"}]},{"id":"b","blobs":null},{"id":"c","blobs":[]},{"id":"d","blobs":[{"id":"3"}]}]}`
	var got []string
	visit := func(at blobLocation) { got = append(got, at.packID+at.ID) }
	if err := visitBlobsInIndexJSON([]byte(index), visit); err != nil || !slices.Equal(got, []string{"a1", "a2", "d3"}) {
		t.Errorf("%q, %v", got, err)
	}
	for end := range len(index) {
		if visitBlobsInIndexJSON([]byte(index[:end]), visit) == nil {
			t.Errorf("%s passes for a whole index", index[:end])
		}
	}
}

// A check is repeated after an ExitError, and would run out of memory again.
func TestKilledResticNamesMemory(t *testing.T) {
	program := filepath.Join(t.TempDir(), "restic")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nkill -KILL $$\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("RQ_RESTIC", program)
	err := runLocalRestic(t.Context(), Command{Args: []string{"check"}}, nil)
	if err == nil || !strings.Contains(err.Error(), "out of memory") || errors.As(err, new(*ExitError)) {
		t.Errorf("got %v", err)
	}
}
