package formats

import (
	"archive/tar"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// frozenBackup is a backup of the application shop.
type frozenBackup struct {
	frozenRepository
	id     string
	format int
	// directory is the name of the source that holds /srv/shop.
	directory     string
	hasImage      bool
	hasThirdOrder bool
	pinReason     string
	raftPosition  string
}

var frozenBackups = []frozenBackup{
	{frozenRepository: frozenRepository{"format-1", true}, id: "20270106T060252Z-ceb717", format: 1,
		directory: "settings", raftPosition: "term 2, index 21"},
	{frozenRepository: frozenRepository{"format-2", false}, id: "20270106T060343Z-b503a3", format: 2,
		directory: "/srv/shop", hasImage: true, raftPosition: "term 5, index 71"},
	{frozenRepository: frozenRepository{"format-3", false}, id: "20270106T061524Z-d85b17", format: 3,
		directory: "/srv/shop", hasImage: true, raftPosition: "term 3, index 52"},
	{frozenRepository: frozenRepository{"format-4", false}, id: "20270106T060325Z-ae4f5c", format: 4,
		directory: "/srv/shop", hasImage: true, raftPosition: "term 4, index 54"},
	{frozenRepository: frozenRepository{"sole-writer", true}, id: "20270106T060528Z-bedd98", format: 2,
		directory: "/srv/shop", hasImage: true, raftPosition: "term 6, index 88"},
	{frozenRepository: frozenRepository{"signed", true}, id: "20270106T060535Z-4a49fe", format: 4,
		directory: "/srv/shop", hasImage: true, pinReason: "upgrade", raftPosition: "term 6, index 91"},
	{frozenRepository: frozenRepository{"signed", true}, id: "20270106T060541Z-0fc3d9", format: 4,
		directory: "/srv/shop", hasImage: true, hasThirdOrder: true, raftPosition: "term 6, index 94"},
}

func forEachBackup(t *testing.T, test func(*testing.T, frozenBackup)) {
	for _, b := range frozenBackups {
		t.Run(b.name+"/"+b.id, func(t *testing.T) { test(t, b) })
	}
}

// listedBackup has the documented keys of backup list -json that the tests compare.
type listedBackup struct {
	ID       string
	Format   int `json:"format_version"`
	Problem  string
	Suspect  []string
	Pinned   struct{ Reason string }
	OpenedAt time.Time `json:"opened_at"`
	Checked  struct{ Objects, Raft time.Time }
	Data     []listedSource
}

type listedSource struct{ Kind, Name, Node string }

// listed returns a backup that must be listed as sound.
func (o *operator) listed(id string) listedBackup {
	o.t.Helper()
	output := o.succeed("backup list -json")
	repositories := decode[[]struct{ Backups []listedBackup }](o.t, output)
	b := lists.Find(repositories[0].Backups, func(b listedBackup) bool { return b.ID == id })
	if b.ID == "" || b.Problem != "" || len(b.Suspect) > 0 {
		o.t.Fatalf("backup %s is not listed as sound:\n%s", id, output)
	}
	return b
}

func TestBackupsAreListedAndShown(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		o := newOperator(t, withoutHosts(dayAfter))
		b.copyTo(o)

		listed := o.listed(b.id)
		sources := []listedSource{{"directory", b.directory, "m1"}, {"volume", "shop_data", "m1"}}
		if b.hasImage {
			sources = slices.Insert(sources, 1, listedSource{"image", "localhost/shop:1", "m1"})
		}
		slices.SortFunc(listed.Data, func(a, b listedSource) int { return strings.Compare(a.Kind, b.Kind) })
		expectEqual(t, "the sources", listed.Data, sources)
		expectEqual(t, "the format", listed.Format, b.format)
		expectEqual(t, "the reason of the pin", listed.Pinned.Reason, b.pinReason)

		expectText(t, o.succeed("backup show -reveal=shop_password "+b.id),
			"1 node, 1 service, 1 secret, 1 config",
			"shop localhost/shop:1, replicated",
			fmt.Sprintf("shop_settings sha256 %x", sha256.Sum256([]byte("theme = dark\n"))),
			"shop_password: test-only")
	})
}

func everyByte() string {
	content := make([]byte, 256)
	for i := range content {
		content[i] = byte(i)
	}
	return string(content)
}

func TestFilesAreExtracted(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		o := newOperator(t, withoutHosts(dayAfter))
		b.copyTo(o)

		o.succeed("backup files -out volume " + b.id + " shop_data")
		expectEqual(t, "orders/1.txt", readFile(t, "volume/orders/1.txt"), "1 teapot\n")
		expectEqual(t, "the link's target", readFile(t, "volume/newest"), "2 cups\n")
		expectEqual(t, "bytes.bin", readFile(t, "volume/bytes.bin"), everyByte())
		expectEqual(t, "shop.conf", o.succeed("backup files -out - "+b.id+" "+b.directory+" shop.conf"), "port = 8080\n")
	})
}

// archiveEntry is what a restore needs of an entry in a source's archive.
type archiveEntry struct {
	mode     string
	owner    int
	modified string
	// content is the target of a link.
	content string
}

func readArchive(t *testing.T, archive io.Reader) map[string]archiveEntry {
	t.Helper()
	entries := map[string]archiveEntry{}
	for r := tar.NewReader(archive); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return entries
		}
		must(t, err)
		content, err := io.ReadAll(r)
		must(t, err)
		entries[path.Clean(header.Name)] = archiveEntry{header.FileInfo().Mode().String(), header.Uid,
			header.ModTime.UTC().Format(time.DateTime), header.Linkname + string(content)}
	}
}

// readSource returns the entries of a backup's only source of a kind.
func (r frozenRepository) readSource(t *testing.T, id, kind string) map[string]archiveEntry {
	t.Helper()
	repo := r.open(t)
	backups, err := repo.List(t.Context())
	must(t, err)
	backup := lists.Find(backups, func(b state.Backup) bool { return b.ID == id })
	archive, err := repo.OpenSource(t.Context(), id, lists.Find(backup.Data, func(d state.BackupData) bool { return d.Kind == kind }))
	must(t, err)
	entries := readArchive(t, archive)
	_, err = io.Copy(io.Discard, archive) // the digest is compared at the end
	must(t, errors.Join(err, archive.Close()))
	return entries
}

func TestVolumesKeepOwnersModesAndTimes(t *testing.T) {
	const written = "2026-01-02 03:04:05"
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		want := map[string]archiveEntry{
			".":            {"drwxr-xr-x", 0, written, ""},
			"bytes.bin":    {"-rw-r--r--", 0, written, everyByte()},
			"empty":        {"drwxr-xr-x", 0, written, ""},
			"newest":       {"Lrwxrwxrwx", 0, written, "orders/2.txt"},
			"orders":       {"drwxr-xr-x", 0, written, ""},
			"orders/1.txt": {"-rw-r--r--", 0, written, "1 teapot\n"},
			"orders/2.txt": {"-rw-------", 1000, written, "2 cups\n"},
		}
		if b.hasThirdOrder {
			want["orders"] = archiveEntry{"drwxr-xr-x", 0, "2027-01-06 06:05:40", ""}
			want["orders/3.txt"] = archiveEntry{"-rw-r--r--", 0, "2026-01-03 03:04:05", "3 saucers\n"}
		}
		expectEqual(t, "the volume", b.readSource(t, b.id, state.DataVolume), want)
	})
}

func TestImagesAreRead(t *testing.T) {
	const imageID = "c9254fb694247178d9638206dc3081f6d77353cf2ae3de14fa2b0581d55613a3"
	for _, b := range lists.Filter(frozenBackups, func(b frozenBackup) bool { return b.hasImage }) {
		t.Run(b.name+"/"+b.id, func(t *testing.T) {
			entries := b.readSource(t, b.id, state.DataImage)
			image := decode[[]struct {
				Config string
				Layers []string
			}](t, entries["manifest.json"].content)[0]
			expectEqual(t, "the image's ID", fmt.Sprintf("%x", sha256.Sum256([]byte(entries[image.Config].content))), imageID)
			layer := readArchive(t, strings.NewReader(entries[image.Layers[0]].content))
			expectEqual(t, "the size of /wait", len(layer["wait"].content), 129)
		})
	}
}

// A recovery begins with the configuration in the backup, so that must still load.
func TestStoredConfigurationsLoad(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		o := newOperator(t, withoutHosts(dayAfter))
		b.copyTo(o)
		o.succeed(b.getConfiguration(o) + " " + b.id)
		expectText(t, readFile(t, "recovered/cluster.rq.hcl"), `cluster "prod"`, `address = "10.206.120.11"`)
		o.succeed("-chdir=recovered validate")
	})
}

// checkTime matches the lines of a manifest that a check rewrites.
var checkTime = regexp.MustCompile(`("(?:opened_at|objects|raft)": )"[^"]+"`)

// expectCheckIsRecorded verifies a backup, and returns the output. Only the times of its checks may change in its manifest.
func (o *operator) expectCheckIsRecorded(id string) string {
	o.t.Helper()
	manifest := filepath.Join("repository", "prod", id, "manifest.json")
	before := readFile(o.t, manifest)

	output := o.succeed("backup verify -level=raft -read-all " + id)

	want := checkTime.ReplaceAllString(before, `$1"`+dayAfter.Format(time.RFC3339)+`"`)
	expectEqual(o.t, "the manifest", readFile(o.t, manifest), want)
	listed := o.listed(id) // with verify_key, this checks the signature
	expectEqual(o.t, "the times of the checks", []time.Time{listed.OpenedAt, listed.Checked.Objects, listed.Checked.Raft},
		[]time.Time{dayAfter, dayAfter, dayAfter})
	return output
}

func TestCheckResultsAreRecorded(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		o := newOperator(t, withoutHosts(dayAfter))
		b.copyTo(o)
		expectText(t, o.expectCheckIsRecorded(b.id), b.raftPosition)
	})
}

// swarmkit checks certificates by the system's clock, which only a synctest bubble can set.
func TestBackupIsVerifiedAfterItsCertificateHasExpired(t *testing.T) {
	oldest := frozenBackups[0]
	simulate(t, dayAfter.AddDate(10, 0, 0), func(t *testing.T, s simulation) {
		oldest.copyTo(s.operator)
		s.upload(oldest.dir(), s.repositoryURL())
		expectText(t, s.succeed("backup verify -level=raft "+oldest.id), oldest.raftPosition)
		s.listed(oldest.id)
	})
}

func TestAlteredManifestsAreRefused(t *testing.T) {
	for _, b := range lists.Filter(frozenBackups, func(b frozenBackup) bool { return b.isSigned }) {
		t.Run(b.name+"/"+b.id, func(t *testing.T) {
			o := newOperator(t, withoutHosts(dayAfter))
			b.copyTo(o)
			manifest := filepath.Join("repository", "prod", b.id, "manifest.json")
			altered := strings.Replace(readFile(t, manifest), "10.206.120.11", "10.206.120.12", 1)
			must(t, os.WriteFile(manifest, []byte(altered), 0o600))

			status, stdout, stderr := o.run("backup verify " + b.id)
			expectEqual(t, "the exit status", status, 1)
			expectText(t, stdout+stderr, "signature")
		})
	}
}

// A copy re-encodes the manifest, so its signature must still fit.
func TestBackupsAreCopied(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		o := newOperator(t, withoutHosts(dayAfter))
		b.copyTo(o)
		must(t, os.Mkdir("copy", 0o700))
		o.succeed("backup copy -to-url file://" + filepath.Join(o.dir, "copy") + " " + b.id)

		must(t, errors.Join(os.RemoveAll("repository"), os.RemoveAll("state"), os.Rename("copy", "repository")))
		o.listed(b.id)
		expectEqual(t, "the copied file", o.succeed("backup files -out - "+b.id+" shop_data bytes.bin"), everyByte())
	})
}
