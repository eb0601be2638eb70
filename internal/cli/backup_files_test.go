package cli

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// withData makes a configuration whose newest backup but one holds a volume and a directory, both called
// web, and goes there. It gives the backup's ID and its place.
func withData(t *testing.T) (id, place string) {
	t.Helper()
	dir := makeTemplate(t)
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	config := filepath.Join(dir, "prod.rq.hcl")
	text, err := os.ReadFile(config)
	if err == nil {
		err = os.WriteFile(config, bytes.ReplaceAll(text, []byte("DIR"), []byte(dir)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, f := range []struct {
		kind             byte
		name, link, text string
	}{{tar.TypeDir, "./", "", ""}, {tar.TypeDir, "./data/", "", ""}, {tar.TypeReg, "./data/a.txt", "", "this is a"}, {tar.TypeReg, "./data/b.txt", "", "this is b"},
		{tar.TypeReg, "./data/\x1b[2J", "", "odd"}, {tar.TypeSymlink, "./out", "/etc/passwd", ""}, {tar.TypeReg, "./top.txt", "", "on top"}} {
		h := &tar.Header{Typeflag: f.kind, Name: f.name, Linkname: f.link, Size: int64(len(f.text)), Mode: 0o750, ModTime: time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC), Format: tar.FormatPAX}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(f.text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	repo, err := repository.Open(ctx, repository.Options{Name: "nas", URL: "file://" + filepath.Join(dir, "repository"), Cluster: "prod", Recipients: []string{recipientOf(t, dir)}})
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	taken := time.Now().Add(-3 * time.Hour).UTC()
	b := state.Backup{ID: taken.Format("20060102T150405Z") + "-aaaaaa", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: swarmIn(t, repo), TakenAt: taken, Verified: "raft"}
	into, err := repo.Create(ctx, b.ID)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{state.DataVolume, state.DataDirectory} {
		o, err := into.Put(ctx, state.DataArchive(kind, "web"), bytes.NewReader(archive.Bytes()), nil)
		if err != nil {
			t.Fatal(err)
		}
		b.Stored = append(b.Stored, o)
		b.Data = append(b.Data, state.BackupData{Kind: kind, Name: "web", Object: o.Name, Files: 7, Bytes: int64(archive.Len())})
	}
	b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: "db", Missing: true})
	if err := into.Commit(ctx, b); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	return b.ID, filepath.Join(dir, "repository", "prod", b.ID)
}

// typed runs requeen as a person types it.
func typed(args ...string) (status int, out, errOut string) {
	var o, e strings.Builder
	status = run(args, strings.NewReader(""), &o, &e)
	return status, o.String(), e.String()
}

func TestBackupFiles(t *testing.T) {
	id, place := withData(t)
	files := []string{"backup", "files"}
	for _, tt := range []struct {
		args   []string
		status int
		out    string // a pattern for all of it
		err    string // a part of it
	}{
		{[]string{"latest", "volume.web"}, 0, `^drwxr-x---            0 2025-03-10 03:00:00 \.\n.* data\n-rwxr-x---            9 2025-03-10 03:00:00 data/a\.txt\n.*b.txt\n.* "data/\\x1b\[2J"\nLrwxr-x--- .* out -> /etc/passwd\n.* top\.txt\n$`, ""},
		{[]string{id[:12], "directory.web", "*/a*", "/top.txt"}, 0, `^.* data/a\.txt\n.* top\.txt\n$`, ""},
		{[]string{"latest", "volume.web", "data/"}, 0, `^.* data\n.*a.txt\n.*b.txt\n.*x1b.*\n$`, ""},
		{[]string{"latest", "volume.web", "top.txt", "-out=-"}, 0, `^on top$`, ""},
		{[]string{"latest", "volume.web", "data", "-out=-"}, 1, `^this is a$`, "More than one file matches"},
		{[]string{"latest", "volume.web", "out", "-out=-"}, 1, `^$`, "not a regular file"},
		{[]string{"latest", "volume.web", "-out=-"}, 1, `^$`, "needs a PATH"},
		{[]string{"latest", "volume.web", "*.txt", "*.pdf"}, 1, `^.* top\.txt\n$`, `No file in volume.web matches "*.pdf"`},
		{[]string{"latest", "volume.web", "../x"}, 1, `^$`, "is outside the volume or directory"},
		{[]string{"latest", "volume.web", "[x"}, 1, `^$`, `No file in volume.web matches "[x"`},
		{[]string{"latest", "web"}, 1, `^$`, "is a volume and a directory"},
		{[]string{"latest", "db"}, 1, `^$`, "was made without volume.db"},
		{[]string{id, "none"}, 1, `^$`, "It holds volume.web, directory.web and volume.db"},
		{[]string{"2001", "web"}, 1, `^$`, `There is no backup "2001"`},
	} {
		status, out, errOut := typed(slices.Concat(files, tt.args)...)
		if tt.args[0] == "latest" && tt.status == 0 { // the newest backup lacks the data
			tt.err = "Using the older backup " + id
		}
		if status != tt.status || !regexp.MustCompile(tt.out).MatchString(out) || !strings.Contains(unwrapped(errOut), tt.err) || (tt.err == "") != (errOut == "") {
			t.Errorf("%q: status %d\n%s\n%s", tt.args, status, out, errOut)
		}
	}

	if status, out, errOut := typed("backup", "files", "latest", "volume.web", "data/a*", "data/b*", "-out", "found"); status != 0 || out != "Wrote 2 files of volume.web to found.\n" {
		t.Errorf("status %d\n%s\n%s", status, out, errOut)
	}
	info, err := os.Stat("found/data/b.txt")
	if err != nil || info.Mode() != 0o750 || info.ModTime().UTC().Year() != 2025 {
		t.Errorf("%+v, %v", info, err)
	}
	// What is there is not written over, and nothing is written beside it.
	if status, _, errOut := typed("backup", "files", "latest", "volume.web", "-out", "found"); status != 1 || !strings.Contains(unwrapped(errOut), "does not overwrite files") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	if _, err := os.Lstat("found/top.txt"); err == nil {
		t.Error("something was written beside it")
	}
	// A link that leads out is left out and named.
	if status, out, errOut := typed("backup", "files", "latest", "volume.web", "-out", "all"); status != 1 || !strings.Contains(out, "Wrote 4 files of volume.web to all") || !strings.Contains(unwrapped(errOut), `"out" is left out: it is a link that points outside the directory, to "/etc/passwd"`) {
		t.Errorf("status %d\n%s\n%s", status, out, errOut)
	}
	if _, err := os.Lstat("all/out"); err == nil {
		t.Error("a link that leads out was made")
	}

	// A damaged archive leaves nothing.
	stored := filepath.Join(place, "volume-web.tar.zst.age")
	data, err := os.ReadFile(stored)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)-3] ^= 1
	if err := os.WriteFile(stored, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if status, _, errOut := typed("backup", "files", id, "volume.web", "-out", "damaged"); status != 1 || !strings.Contains(unwrapped(errOut), "RQ") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	if _, err := os.Lstat("damaged"); err == nil {
		t.Error("something of a damaged archive stays")
	}
}

// swarmIn returns the ID of the swarm whose backups a repository holds.
func swarmIn(t *testing.T, repo *repository.Repository) string {
	t.Helper()
	list, err := repo.List(t.Context())
	if err != nil || len(list) == 0 {
		t.Fatalf("%d backups (%v)", len(list), err)
	}
	return list[0].SwarmID
}

// unwrapped returns an output as one line. Where it wraps depends on the length of temporary paths.
func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }
