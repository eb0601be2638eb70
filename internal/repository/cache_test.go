package repository

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

func TestACacheReadsTheCommonPartsOnce(t *testing.T) {
	r, root := newRepository(t)
	list := []byte("the list of its data")
	r.opts.Cache = new(BackupMetadataCache)
	if _, err := r.GetBackup(t.Context(), testID); err == nil {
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
	if _, err := r.GetBackup(t.Context(), testID); err == nil {
		t.Error("without a cache the removal is not seen")
	}
}

func TestAManifestIsReadAgainWhenItsListingDiffers(t *testing.T) {
	r, root := newRepository(t)
	store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("raft")})
	r.opts.View, r.opts.Reuse = new(View), ReuseAnswers
	file := filepath.Join(root, r.cluster, testID, layout.ManifestName)
	good, err := os.ReadFile(file)
	succeeds(t, err)
	damaged, old, young := make([]byte, len(good)), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for i, c := range []struct {
		content  []byte
		modified time.Time
		isGood   bool
	}{{good, young, true}, {damaged, young, false}, {good, old, true}, {damaged, old, true}, {damaged, old.Add(time.Minute), false}, {damaged[1:], old, false}} {
		succeeds(t, os.Remove(file))
		succeeds(t, os.WriteFile(file, c.content, 0o600))
		succeeds(t, os.Chtimes(file, c.modified, c.modified))
		if list, err := r.List(t.Context()); err != nil || len(list) != 1 || (list[0].Problem == nil) != c.isGood {
			t.Errorf("listing %d: %+v, %v", i, list, err)
		}
		if _, err := r.WithNewCache().GetBackup(t.Context(), testID); (err == nil) != bytes.Equal(c.content, good) {
			t.Errorf("check %d: %v", i, err)
		}
	}
}
