//go:build slow

package host

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// resticHost is a dataHost with a restic repository.
type resticHost struct {
	*dataHost
	repo restic.Repository
}

func newResticHost(t *testing.T) resticHost {
	t.Helper()
	d := newDataHost(t)
	repo := restic.Repository{Store: file.Open(storetest.At(t, "file://"+d.path("repo"))), Prefix: "prod.restic/data/", Password: restic.NewPassword()}
	if err := repo.Create(t.Context()); err != nil {
		t.Fatal(err)
	}
	write(t, d.path("mounts"), "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n", 0o644)
	return resticHost{d, repo}
}

const testFolder = "volume-test"

// backUp lays a source out as the helper does, and has restic read it.
func (r resticHost) backUp(source DataSource, parent string) (added restic.AddedData, report restic.BackupReport, isIncomplete bool, err error) {
	place, err := ResolveLocalSource(r.t.Context(), source, r.path("mounts"))
	if err != nil {
		return added, report, false, err
	}
	dir, top := r.t.TempDir(), filepath.Join(testFolder, filepath.Base(place.ResolvedPath))
	err = errors.Join(os.Symlink(filepath.Dir(place.ResolvedPath), filepath.Join(dir, testFolder)), WriteResticArgumentsFile(dir, place.ResticOptions(filepath.Join(dir, top)), []string{top}))
	if err != nil {
		r.t.Fatal(err)
	}
	added, err = r.repo.ServeToHost(r.t.Context(), restic.Access{MayAdd: true, VisibleSnapshotIDs: []string{parent}}, func(ctx context.Context, password string, conn io.ReadWriter) (err error) {
		isIncomplete, err = r.host.RunResticBackup(ctx, ResticBackupRequest{HelperWorkDir: dir, MachineID: "machine1", ParentSnapshotID: parent, ConsumeOutputLine: report.ParseLine}, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		return err
	})
	return added, report, isIncomplete, err
}

func (r resticHost) mustBackUp(source DataSource, parent string) (restic.AddedData, restic.BackupReport) {
	r.t.Helper()
	added, report, isIncomplete, err := r.backUp(source, parent)
	if err != nil || len(added.SnapshotIDs) != 1 || isIncomplete {
		r.t.Fatalf("%+v, %+v: %v", added, report, err)
	}
	return added, report
}

func (r resticHost) restoreSnapshot(id string) error {
	r.r.Snapshot = &ResticSnapshot{ID: id, TopLevelDataFolder: testFolder, WithConnection: func(ctx context.Context, run func(context.Context, ResticConnection) error) error {
		_, err := r.repo.ServeToHost(ctx, restic.Access{VisibleSnapshotIDs: []string{id}}, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		})
		return err
	}}
	_, err := r.restore(nil)
	return err
}

func (r resticHost) names(id string) (names []string) {
	r.t.Helper()
	in := r.repo.OpenAsTar(r.t.Context(), id, testFolder, false, nil)
	defer func() { _ = in.Close() }()
	dir := r.t.TempDir()
	if _, err := archive.ExtractTar(in, filepath.Join(dir, "out")); err != nil {
		r.t.Fatal(err)
	}
	_ = filepath.WalkDir(dir, func(file string, e os.DirEntry, _ error) error {
		if !e.IsDir() {
			names = append(names, strings.TrimPrefix(file, dir+"/out/"))
		}
		return nil
	})
	return names
}

func TestResticRestoresATreeAsItWas(t *testing.T) {
	r := newResticHost(t)
	write(t, r.path("from/large"), string(storetest.Content(1, 3<<20)), 0o600)
	first, report := r.mustBackUp(DataSource{Path: r.path("from")}, "")
	if report.ContentBytes < 19<<20 || first.Bytes < 3<<20 {
		t.Errorf("%+v, %+v", report, first)
	}
	write(t, r.path("from/new"), "new", 0o600)
	second, _ := r.mustBackUp(DataSource{Path: r.path("from")}, first.SnapshotIDs[0])
	if second.Bytes > 20_000 {
		t.Errorf("one small file has added %d bytes", second.Bytes)
	}
	if err := errors.Join(r.repo.CheckSnapshotStructure(t.Context(), second.SnapshotIDs[0]), r.restoreSnapshot(second.SnapshotIDs[0])); err != nil {
		t.Fatal(err)
	}
	r.holds(".hidden", "base/1", "base/2", "large", "link", "new", "sparse")
	top, _ := os.Stat(r.r.Place)
	one, _ := os.Stat(r.r.Place + "/base/1")
	two, _ := os.Stat(r.r.Place + "/base/2")
	if top.Mode().Perm() != 0o711 || one.Mode().Perm() != 0o640 || !os.SameFile(one, two) {
		t.Errorf("the directory has the mode %v, a file %v, and its hard link is kept: %v", top.Mode(), one.Mode(), os.SameFile(one, two))
	}
	want, _ := syscall.Getxattr(r.path("from/base/1"), "user.note", make([]byte, 16))
	if got, _ := syscall.Getxattr(r.r.Place+"/base/1", "user.note", make([]byte, 16)); got != want {
		t.Errorf("an extended attribute of %d bytes has %d", want, got)
	}
	if old := read(t, r.r.Place+".requeen-"+r.r.ID+"/old"); old != "old" {
		t.Errorf("set aside: %q", old)
	}
}

// Each of these would win over the password that requeen passes.
func TestRootsOwnResticSettingsAreIgnored(t *testing.T) {
	r := newResticHost(t)
	write(t, r.path("own-password"), "another", 0o600)
	r.host.Env = append(r.host.Env, "RESTIC_PASSWORD_FILE="+r.path("own-password"), "RESTIC_PASSWORD_COMMAND=echo another", "RESTIC_REPOSITORY_FILE="+r.path("own-password"))
	added, _ := r.mustBackUp(DataSource{Path: r.path("from")}, "")
	if err := r.restoreSnapshot(added.SnapshotIDs[0]); err != nil {
		t.Fatal(err)
	}
	r.holds(".hidden", "base/1", "base/2", "link", "sparse")
}

func TestResticLeavesOutWhatTarWould(t *testing.T) {
	r := newResticHost(t)
	top := r.path("a.tmp/[odd]*.tmp") // patterns must match neither the directory nor those above it
	for _, name := range []string{"keep", "x.tmp", "sub/y.tmp", "cache/1", "sub/cache/1", "d.requeen-1.volume.x/old", "share/far", "log/kept", "log/other", "a/b/deep"} {
		write(t, top+"/"+name, name, 0o600)
	}
	write(t, r.path("mounts"), "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 0:50 / "+top+"/share rw - nfs nas:/ rw\n", 0o644)
	added, _ := r.mustBackUp(DataSource{Path: top, Exclude: []string{"*.tmp", "/cache", "log/[!k]*", "**/deep"}}, "")
	if got := r.names(added.SnapshotIDs[0]); !slices.Equal(got, []string{"a/b/deep", "keep", "log/kept", "sub/cache/1"}) {
		t.Errorf("stored: %q", got)
	}
}

func TestResticStoresAFileAndAnEmptyDirectory(t *testing.T) {
	r := newResticHost(t)
	if err := os.Mkdir(r.path("empty"), 0o700); err != nil {
		t.Fatal(err)
	}
	if added, _ := r.mustBackUp(DataSource{Path: r.path("empty")}, ""); len(r.names(added.SnapshotIDs[0])) != 0 {
		t.Error("an empty directory has files")
	}
	write(t, r.path("etc2/-acme.json"), "certificates", 0o600)
	added, _ := r.mustBackUp(DataSource{Path: r.path("etc2/-acme.json")}, "")
	if got := r.names(added.SnapshotIDs[0]); !slices.Equal(got, []string{"-acme.json"}) {
		t.Errorf("stored: %q", got)
	}
	r.r.Place, r.r.File = r.path("etc2/other.json"), true
	if err := r.restoreSnapshot(added.SnapshotIDs[0]); err != nil || read(t, r.r.Place) != "certificates" {
		t.Error(err)
	}
	if _, _, _, err := r.backUp(DataSource{Path: r.path("missing")}, ""); err == nil || !strings.Contains(err.Error(), "neither a directory") {
		t.Errorf("a missing directory: %v", err)
	}
}

func TestADamagedSnapshotReplacesNothing(t *testing.T) {
	r := newResticHost(t)
	write(t, r.path("from/large"), string(storetest.Content(1, 1<<20)), 0o600)
	added, _ := r.mustBackUp(DataSource{Path: r.path("from")}, "")
	packs, _ := filepath.Glob(r.path("repo/prod.restic/data/data/*/*"))
	largest := slices.MaxFunc(packs, func(a, b string) int { return len(read(t, a)) - len(read(t, b)) })
	if err := os.Remove(largest); err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{r.repo.CheckSnapshotStructure(t.Context(), added.SnapshotIDs[0]), r.restoreSnapshot(added.SnapshotIDs[0])} {
		if !errors.Is(err, restic.ErrDamaged) {
			t.Errorf("without a pack: %v", err)
		}
	}
	r.holds("old")
}

func TestAHostKeepsItsFirstPassword(t *testing.T) {
	f := newFakeHost(t)
	for _, step := range []struct{ fresh, want string }{{"", ""}, {"first", "first"}, {"second", "first"}, {"", "first"}} {
		if got, err := f.host.EnsureResticPassword(t.Context(), "machine1", "volume-a.1", step.fresh); got != step.want || err != nil {
			t.Errorf("offered %q, it keeps %q: %v", step.fresh, got, err)
		}
	}
	if info, err := os.Stat(f.path("state/restic/volume-a.1")); err != nil || info.Mode().Perm() != 0o600 {
		t.Error(info, err)
	}
}
