//go:build slow

package repository

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// backUpVolumes stores three volumes of a node in one snapshot. It returns them, and the pack that the first and the
// last have in common.
func backUpVolumes(t *testing.T, r *Repository, root string) (volumes []state.BackupData, shared string) {
	t.Helper()
	in, err := r.OpenOrCreateNodeRestic(ctx, "w1", restic.NewPassword())
	succeeds(t, err)
	c, common := &restic.Composition{Time: time.Now()}, storetest.Content(1, 200_000)
	for i, content := range [][]byte{common, storetest.Content(2, 50_000), common} {
		d := state.BackupData{Kind: state.DataVolume, Name: []string{"uploads", "mail", "mirror"}[i], Node: "w1", Stream: true, Bytes: int64(len(content))}
		alone, err := putStream(in, d, bytes.NewReader(content))
		succeeds(t, err)
		d.Folder = SnapshotFolderName(d)
		volumes, c.Folders = append(volumes, d), append(c.Folders, restic.ComposedFolder{Name: d.Folder, SourceSnapshotID: alone.ID, RequiredEntryName: StreamFileName(d)})
	}
	s, err := in.ComposeSnapshot(ctx, c)
	succeeds(t, err)
	o, err := in.PutUncommittedSnapshot(ctx, testID, s)
	succeeds(t, err)
	for i := range volumes {
		volumes[i].Object = o.Name
	}
	w, err := r.Continue(ctx, testID, []state.StoredObject{o})
	succeeds(t, err)
	m := manifest()
	m.Data = volumes
	succeeds(t, w.Commit(ctx, m))
	packs, err := filepath.Glob(filepath.Join(root, "prod.restic/*/data/*/*"))
	succeeds(t, err)
	packs = slices.DeleteFunc(packs, func(pack string) bool {
		info, err := os.Stat(pack)
		return err != nil || info.Size() < int64(len(common))
	})
	if len(packs) != 1 {
		t.Fatalf("the common content lies in %q", packs)
	}
	return volumes, packs[0]
}

func TestVerifyNamesTheDamagedSources(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(t *testing.T, pack string){
		"a changed byte": flipByte,
		"a lost pack":    func(t *testing.T, pack string) { t.Helper(); succeeds(t, os.Remove(pack)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, root := newRepository(t)
			volumes, pack := backUpVolumes(t, r, root)
			damage(t, pack)
			_, err := r.VerifySnapshots(ctx, testID, true, false)
			if !errors.Is(err, repoerr.ErrDigest) || !strings.Contains(err.Error(), "2 of its 3 sources can't be read: volume.uploads, volume.mirror") {
				t.Errorf("verify returns %v", err)
			}
			if b, _ := r.GetBackup(ctx, testID); !IsOnlyRecordedResticDamage(err) || !slices.Equal(b.DamagedSources(), []string{"volume.mirror", "volume.uploads"}) {
				t.Errorf("the marked sources are %q", b.DamagedSources())
			}
			for _, d := range volumes {
				if err := r.VerifySourceBeforeRestore(ctx, testID, d); (err == nil) != (d.Name == "mail") {
					t.Errorf("before a restore of %s: %v", d.ID(), err)
				}
			}
		})
	}
}

func TestVerifyMarksEveryUnreadableSourceOfALargeRepository(t *testing.T) {
	maxFullDamageScanBytes = 0
	defer func() { maxFullDamageScanBytes = maxFullCheckBytes }()
	r, root := newRepository(t)
	volumes, _ := backUpVolumes(t, r, root)
	packs, err := filepath.Glob(filepath.Join(root, "prod.restic/*/data/*/*"))
	succeeds(t, err)
	for _, pack := range packs {
		if info, err := os.Stat(pack); err == nil && info.Size() >= volumes[1].Bytes {
			flipByte(t, pack)
		}
	}
	succeeds(t, r.resticRepository(filepath.Base(filepath.Join(packs[0], "../../..")), "").SetMark(ctx, restic.MarkDamaged, "another pack"))
	_, err = r.VerifySnapshots(ctx, testID, true, false)
	if b, _ := r.GetBackup(ctx, testID); len(b.DamagedSources()) != len(volumes) {
		t.Errorf("the marked sources are %q after: %v", b.DamagedSources(), err)
	}
}
