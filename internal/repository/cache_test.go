package repository

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestACacheReadsTheCommonPartsOnce(t *testing.T) {
	r, root := newRepository(t)
	list := []byte("the list of its data")
	r.opts.Cache = new(Cache)
	if _, err := r.Get(t.Context(), testID); err == nil {
		t.Fatal("a backup is found before it is stored")
	}
	store1(t, r, testID, map[string][]byte{state.DataObject: list, "volume-a.tar": []byte("files")})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			if _, err := r.OpenObject(t.Context(), testID, state.DataObject); err != nil {
				t.Error(err)
			}
		})
	}
	readers.Wait()
	if err := os.RemoveAll(filepath.Join(root, r.cluster, testID)); err != nil {
		t.Fatal(err)
	}
	if got := readObject(t, r, testID, state.DataObject); !bytes.Equal(got, list) {
		t.Errorf("the list is %q", got)
	}
	if _, err := r.OpenObject(t.Context(), testID, "volume-a.tar"); err == nil {
		t.Error("a source's archive is not read from the storage")
	}
	r.opts.Cache = nil
	if _, err := r.Get(t.Context(), testID); err == nil {
		t.Error("without a cache the removal is not seen")
	}
}
