package repository

import (
	"bytes"
	"crypto/rand"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// storeOldManifest stores a backup with one source, whose manifest is old enough to be cached. It returns that file.
func storeOldManifest(t *testing.T, r *Repository, root string) string {
	t.Helper()
	w, err := r.Create(ctx, testID)
	succeeds(t, err)
	_, err = w.Put(ctx, "swarm.tar", bytes.NewReader([]byte("raft")), nil)
	succeeds(t, err)
	m := manifest()
	m.Data = []state.BackupData{{Kind: state.DataVolume, Name: "files", Missing: true}}
	m.Checked = &state.Checks{Objects: taken}
	succeeds(t, w.Commit(ctx, m))
	file := filepath.Join(root, r.cluster, testID, layout.ManifestName)
	succeeds(t, os.Chtimes(file, time.Time{}, time.Now().Add(-time.Hour)))
	return file
}

func listOnlyBackup(t *testing.T, r *Repository) state.Backup {
	t.Helper()
	list, err := r.List(ctx)
	if err != nil || len(list) != 1 {
		t.Fatalf("%+v, %v", list, err)
	}
	return list[0]
}

func TestEqualManifestsAreDecodedOnce(t *testing.T) {
	r, root := newRepository(t)
	storeOldManifest(t, r, root)
	other, otherRoot := newRepository(t)
	succeeds(t, os.CopyFS(otherRoot, os.DirFS(root)))
	cache := new(View)
	r.opts.View, r.opts.Reuse, other.opts.View, other.opts.Reuse = cache, ReuseAnswers, cache, ReuseAnswers
	first := listOnlyBackup(t, r)
	first.Stored[0].Size, first.Checked.Objects = -1, time.Time{}
	for name, again := range map[string]state.Backup{"second listing": listOnlyBackup(t, r), "copy": listOnlyBackup(t, other)} {
		if &again.Data[0] != &first.Data[0] {
			t.Errorf("the %s is decoded again", name)
		}
		if again.Problem != nil || again.Checked.Objects.IsZero() {
			t.Errorf("the %s has the changes to the first: %+v", name, again)
		}
	}
	succeeds(t, os.Remove(filepath.Join(otherRoot, r.cluster, testID, first.Stored[0].Name)))
	if listOnlyBackup(t, other).Problem == nil || listOnlyBackup(t, r).Problem != nil {
		t.Error("a missing object does not count for its own repository alone")
	}
}

func TestRereadingSeesAChangeThatTheListingHides(t *testing.T) {
	r, root := newRepository(t)
	file := storeOldManifest(t, r, root)
	r.opts.View, r.opts.Reuse = new(View), ReuseAnswers
	listOnlyBackup(t, r)
	info, err := os.Stat(file)
	succeeds(t, err)
	succeeds(t, os.Remove(file))
	succeeds(t, os.WriteFile(file, make([]byte, info.Size()), 0o600))
	succeeds(t, os.Chtimes(file, time.Time{}, info.ModTime()))
	r.opts.Reuse = ReuseDecoding
	if listOnlyBackup(t, r).Problem == nil {
		t.Error("the damage is not seen")
	}
}

func TestACachedManifestIsVerifiedWithEachRepositorysKeys(t *testing.T) {
	r, root, _, public := signedRepository(t)
	storeOldManifest(t, r, root)
	_, foreign, err := encryption.NewSignKey(rand.Reader)
	succeeds(t, err)
	cache := new(View)
	for i, c := range []struct {
		keys     []string
		isForged bool
	}{{nil, false}, {[]string{foreign}, true}, {[]string{public}, false}, {[]string{foreign}, true}} {
		reader := withKeys(t, r, "", c.keys...)
		reader.opts.View, reader.opts.Reuse = cache, ReuseAnswers
		problem := listOnlyBackup(t, reader).Problem
		if isForged := problem != nil && problem.Code == diag.BackupNotSigned; isForged != c.isForged {
			t.Errorf("listing %d has the problem %+v", i, problem)
		}
	}
}

func TestOnlyBackupsWithTheSameSourcesShareAnIndex(t *testing.T) {
	var cache manifestCache
	indexed := func(first, count int) (b state.Backup) {
		for i := range count {
			b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: strconv.Itoa(first + i)})
		}
		own := b
		own.IndexSources()
		if cache.indexSources(&b); !maps.Equal(b.PositionByName, own.PositionByName) {
			t.Errorf("%d sources from %d have the index %v", count, first, b.PositionByName)
		}
		return b
	}
	indexed(0, 30)
	indexed(0, 29)
	indexed(1, 29)
	first, second := indexed(1, 30), indexed(1, 30)
	if clear(first.PositionByName); len(second.PositionByName) > 0 {
		t.Error("equal sources have separate indexes")
	}
}
