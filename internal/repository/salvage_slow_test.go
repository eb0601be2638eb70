//go:build slow

package repository

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// damageFixture is two nights in two repositories. Each has files and a stream in restic, and three archives.
type damageFixture struct {
	*nights
	second          *nights
	uploads, stream state.BackupData
	files           map[string]string // of the second night
	ofFirst         map[string]bool   // the stored files that the first night has made
}

var fixtureArchives = []string{"swarm.tar", "config.tar", "volume-plain.tar"}

// archiveContent spans several chunks of the encryption, so that a reader fails midway.
func archiveContent() []byte { return storetest.Content(9, 600_000) }

func filesBelow(dir string) map[string]string {
	files := map[string]string{}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if content, err := os.ReadFile(filepath.Join(dir, name)); err == nil {
			files[name] = string(content)
		}
		return nil
	})
	return files
}

func (f *damageFixture) plainRestic(root, dir string, args ...string) error {
	program, err := restic.ExecutablePath()
	if err != nil {
		return err
	}
	cmd := exec.Command(program, append(args, "--no-cache", "--quiet")...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "RESTIC_PASSWORD="+f.password, "RESTIC_REPOSITORY="+root+strings.TrimPrefix(f.nights.files("")[0], f.root))
	return cmd.Run()
}

func newDamageFixture(t *testing.T) *damageFixture {
	f := &damageFixture{nights: newNights(t, 0), ofFirst: map[string]bool{},
		uploads: state.BackupData{Kind: state.DataVolume, Name: "uploads", Node: "w1", Folder: "volume-uploads", Files: 9, Bytes: 1 << 20},
		stream:  state.BackupData{Kind: state.DataVolume, Name: "db", Node: "w1", Folder: "volume-db", Stream: true, Files: 9, Bytes: 1 << 20}}
	f.begin()
	f.second = f.elsewhere(true)
	dir := t.TempDir()
	write := func(name string, content []byte) {
		succeeds(t, errors.Join(os.MkdirAll(filepath.Join(dir, path.Dir(name)), 0o700), os.WriteFile(filepath.Join(dir, name), content, 0o600)))
	}
	for i, name := range []string{"a/one", "a/two", "b/deep/three", "four"} {
		write("volume-uploads/_data/"+name, rowsOf(10+i))
	}
	write("volume-uploads/_data/empty", nil)
	for n := 1; n <= 2; n++ {
		for name := range filesBelow(f.root) {
			f.ofFirst[name] = true
		}
		swapped, _ := io.ReadAll(restic.ZeroSwapReader{Reader: bytes.NewReader(rowsOf(n))})
		write("volume-db/"+restic.StreamFileName, swapped)
		write("volume-uploads/_data/c/report", rowsOf(20+n))
		f.storeNight(t, n, dir)
		succeeds(t, f.second.copyFrom(f.nights, n))
	}
	f.files = filesBelow(dir + "/volume-uploads/_data")
	return f
}

func (f *damageFixture) storeNight(t *testing.T, n int, dir string) {
	in, err := f.OpenOrCreateNodeRestic(ctx, "w1", f.password)
	succeeds(t, errors.Join(err, f.plainRestic(f.root, dir, "backup", "volume-uploads", "volume-db")))
	added := slices.DeleteFunc(f.nights.files("snapshots/*"), func(p string) bool { return path.Base(p) == f.last.Snapshot.ID })
	f.last, err = in.PutUncommittedSnapshot(ctx, night(n), state.Snapshot{Repository: in.resticName, ID: path.Base(added[0])})
	succeeds(t, err)
	w, err := f.Continue(ctx, night(n), []state.StoredObject{f.last})
	succeeds(t, err)
	for _, name := range fixtureArchives {
		_, err = w.Put(ctx, name, bytes.NewReader(archiveContent()), nil)
		succeeds(t, err)
	}
	f.uploads.Object, f.stream.Object = f.last.Name, f.last.Name
	m := manifest()
	m.TakenAt, m.Data = m.TakenAt.AddDate(0, 0, n), []state.BackupData{f.uploads, f.stream}
	succeeds(t, w.Commit(ctx, m))
}

// damages return a file's new content. nil deletes it.
var damages = map[string]func([]byte) []byte{
	"deleted":   func([]byte) []byte { return nil },
	"shortened": func(c []byte) []byte { return c[:len(c)*2/3] },
	"flipped":   func(c []byte) []byte { c[len(c)*3/5] ^= 4; return c },
}

// damaged returns a clone of the first repository with one damaged file.
func (f *damageFixture) damaged(t *testing.T, name, how string) (_ *Repository, root string) {
	o, root := f.opts, t.TempDir()
	succeeds(t, os.CopyFS(root, os.DirFS(f.root)))
	name, o.URL = filepath.Join(root, name), "file://"+root
	content, err := os.ReadFile(name)
	succeeds(t, errors.Join(err, os.Remove(name)))
	if content = damages[how](content); content != nil {
		succeeds(t, os.WriteFile(name, content, 0o600))
	}
	r, err := Open(ctx, o)
	succeeds(t, err)
	return r, root
}

func drained(in io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	content, err := io.ReadAll(in)
	return content, errors.Join(err, in.Close())
}

func filesOfTar(t *testing.T, content []byte) map[string]string {
	files := map[string]string{}
	for entries := archive.NewEntries(bytes.NewReader(content)); ; {
		e, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		succeeds(t, err)
		if data, _ := io.ReadAll(entries); e.Kind == archive.EntryFile {
			files[e.Name] = string(data)
		}
	}
}

// checkStreams reads the stream and the archives of the second night, and returns the errors by name.
func (f *damageFixture) checkStreams(t *testing.T, r *Repository) map[string]error {
	failed := map[string]error{}
	check := func(name string, want, got []byte, err error) {
		if !bytes.HasPrefix(want, got) || err == nil && len(got) < len(want) {
			t.Errorf("%s has wrong bytes: %v", name, err)
		}
		if err != nil {
			if failed[name] = err; !errors.Is(err, repoerr.ErrDigest) || !strings.Contains(err.Error(), name) {
				t.Errorf("%s is not named as damaged: %v", name, err)
			}
		}
	}
	got, err := drained(r.OpenSource(ctx, night(2), f.stream))
	check(f.stream.ID(), rowsOf(2), got, err)
	for _, name := range fixtureArchives {
		got, err := drained(r.OpenObject(ctx, night(2), name))
		check(name, archiveContent(), got, err)
	}
	return failed
}

// checkUploads returns the files that come back. Each other one has to be named.
func (f *damageFixture) checkUploads(t *testing.T, r *Repository) (map[string]string, error) {
	content, err := drained(r.OpenSource(ctx, night(2), f.uploads))
	want, got := maps.Clone(f.files), map[string]string{}
	switch partial := new(PartialLossError); {
	case err == nil:
		got = filesOfTar(t, content)
	case errors.As(err, &partial):
		dir, rest := t.TempDir(), partial.Readable
		_, failure := rest.RunLocally(ctx, restic.Access{VisibleSnapshotIDs: []string{rest.SnapshotID}}, restic.Command{Args: []string{"restore", "--no-lock", "--target=" + dir, rest.SnapshotID}})
		succeeds(t, failure)
		got = filesBelow(dir + "/volume-uploads/_data")
		for _, l := range rest.Lost {
			maps.DeleteFunc(want, func(name, _ string) bool {
				return state.IsPathWithin("/"+name, "/"+l.Path) && strings.Contains(err.Error(), l.Path)
			})
		}
	case errors.Is(err, repoerr.ErrDigest) && strings.Contains(err.Error(), f.uploads.ID()):
		clear(want)
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q with their content: %v", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)), err)
	}
	return got, err
}

func (f *damageFixture) checkAlone(t *testing.T, r *Repository, root, name, how string) {
	if strings.Contains(name, "/index/") && how == "deleted" && f.plainRestic(root, t.TempDir(), "restore", "--no-lock", "--target=.", f.last.Snapshot.ID) == nil {
		t.Error("a host's restic would not report the lost index")
	}
	got, err := f.checkUploads(t, r)
	failed := f.checkStreams(t, r)
	isPack, isRoot := strings.Contains(name, "/data/"), strings.Contains(name, "/keys/") || strings.Contains(name, "/snapshots/")
	dbErr := failed[f.stream.ID()]
	if err == nil && dbErr == nil {
		return
	}
	if mayLose := isPack || isRoot && how != "flipped"; !mayLose {
		t.Errorf("no data are damaged: %v", errors.Join(err, dbErr))
	}
	for _, err := range []error{err, dbErr} {
		if err != nil && strings.Contains(err.Error(), night(1)) == f.ofFirst[name] {
			t.Errorf("the first night shares the damage: %v, but the message is: %v", f.ofFirst[name], err)
		}
	}
	if isLost := r.ErrIfOnlyOlderBackupOpens(ctx, state.Backup{ID: night(2), SwarmID: "s1", TakenAt: taken.AddDate(0, 0, 2), Stored: []state.StoredObject{f.last},
		Data: []state.BackupData{f.uploads}}) != nil; isLost != strings.Contains(name, "/snapshots/") {
		t.Errorf("a recovery turns to the first night: %v", isLost)
	}
	if !isPack {
		return // restic reads nothing without these files
	}
	// restic retries a missing range for minutes. Zeros in its place are refused at once, and cost it no other blob.
	content, _ := os.ReadFile(filepath.Join(root, name))
	succeeds(t, os.WriteFile(filepath.Join(root, name), append(content, make([]byte, 1<<20)...), 0o600))
	dir := t.TempDir()
	_ = f.plainRestic(root, dir, "restore", "--no-lock", "--target=.", f.last.Snapshot.ID)
	for file, content := range filesBelow(dir + "/volume-uploads/_data") {
		if _, isBack := got[file]; content == f.files[file] && !isBack {
			t.Errorf("only plain restic returns %s", file)
		}
	}
}

func (f *damageFixture) checkWithCopy(t *testing.T, r *Repository) {
	if _, err := f.checkUploads(t, r); err != nil {
		t.Errorf("with a copy: %v", err)
	}
	if failed := f.checkStreams(t, r); len(failed) > 0 {
		t.Errorf("with a copy: %v", failed)
	}
	var chosen bytes.Buffer
	choice := archive.NewSelection([]string{"a", "b", "c/report", "empty", "four"})
	succeeds(t, r.WriteSelectedFiles(ctx, night(2), f.uploads, choice, &chosen))
	if !maps.Equal(filesOfTar(t, chosen.Bytes()), f.files) || choice.FileCount != int64(len(f.files)) {
		t.Errorf("the %d chosen files differ", choice.FileCount)
	}
	b, err := r.GetBackup(ctx, night(2))
	succeeds(t, err)
	if found, err := r.NewSearch(func(name string) bool { return name == "three" }).FindInSource(ctx, &b, f.uploads); len(found) != 1 {
		t.Errorf("found %v: %v", found, err)
	}
}

func TestDamageCostsOnlyTheDamagedFiles(t *testing.T) {
	t.Parallel()
	f := newDamageFixture(t)
	for name := range filesBelow(f.root) {
		isOtherSnapshot := strings.Contains(name, "/snapshots/") && f.ofFirst[name]
		isNeeded := strings.HasPrefix(name, "prod/"+night(2)) || strings.HasPrefix(name, "prod.restic/") && !isOtherSnapshot
		if !isNeeded || strings.Contains(name, "requeen-") || strings.HasSuffix(name, "manifest.json") {
			continue
		}
		for how := range damages {
			t.Run(strings.SplitN(name, "/", 3)[2]+" "+how, func(t *testing.T) {
				t.Parallel()
				r, root := f.damaged(t, name, how)
				if _, err := r.VerifySnapshots(ctx, night(2), false, true); how == "flipped" && !strings.HasSuffix(name, "/config") && errors.Join(err, r.VerifyObjects(ctx, night(2))) == nil {
					t.Error("a check finds no damage")
				}
				f.checkWithCopy(t, r.WithSalvage(&SalvageContext{FallbackRepositories: []Options{f.second.opts}}))
				f.checkAlone(t, r.WithSalvage(&SalvageContext{}), root, name, how)
			})
		}
	}
	for how := range damages { // commands choose another copy or backup by the listing
		t.Run("manifest "+how, func(t *testing.T) {
			r, _ := f.damaged(t, "prod/"+night(2)+"/manifest.json", how)
			if got, err := drained(r.WithSalvage(&SalvageContext{}).OpenSource(ctx, night(2), f.stream)); err == nil && !bytes.Equal(got, rowsOf(2)) {
				t.Error("wrong bytes come back")
			}
			list, err := r.List(ctx)
			if !slices.ContainsFunc(list, func(b state.Backup) bool { return b.ID == night(1) && b.Problem == nil }) {
				t.Errorf("the first night is lost too: %v", err)
			}
		})
	}
}
