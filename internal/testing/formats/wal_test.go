package formats

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

var frozenWAL = frozenRepository{"wal", true}

const walBase = "20270106T060607Z-dcc23b"

func walTime(minute, second int) time.Time {
	return time.Date(2027, time.January, 6, 6, minute, second, 0, time.UTC)
}

func readWALArchive(t *testing.T, repo *repository.Repository) walchain.Archive {
	backups, err := repo.List(t.Context())
	must(t, err)
	streams, err := repo.WALStreams(t.Context())
	must(t, err)
	return walchain.Of("shop_db", state.Repository{Name: "backups", Looked: state.Present, Backups: backups, WAL: streams})
}

func windowsOf(archive walchain.Archive) (windows []string) {
	for _, w := range archive.Windows() {
		windows = append(windows, w.From.Format(time.TimeOnly)+" to "+w.To.Format(time.TimeOnly))
	}
	return windows
}

// The gap is the time for which a restore has stopped the server. The second window is on that restore's timeline.
var frozenWindows = []string{"06:06:11 to 06:07:15", "06:07:30 to 06:07:52"}

func TestStoredWALCoversItsTimes(t *testing.T) {
	expectEqual(t, "the windows", windowsOf(readWALArchive(t, frozenWAL.open(t))), frozenWindows)
}

func TestStoredWALIsReadAcrossTimelines(t *testing.T) {
	expectSegmentsUpToSecondTimeline(t, frozenWAL.open(t))
}

func expectSegmentsUpToSecondTimeline(t *testing.T, repo *repository.Repository) {
	archive := readWALArchive(t, repo)
	route, exists := archive.RouteTo(archive.Bases[0], walTime(7, 50))
	if !exists {
		t.Fatal("no route leads to the second timeline")
	}
	digests := map[string]string{}
	for _, leg := range route.Legs {
		for _, batch := range leg.Batches {
			manifest, err := repo.WAL().Manifest(t.Context(), leg.Stream.WALStream, batch)
			must(t, err)
			must(t, repo.WAL().ReadBatch(t.Context(), manifest, func(r io.Reader) error {
				for name, entry := range readArchive(t, r) {
					digests[name] = fmt.Sprintf("%.6x", sha256.Sum256([]byte(entry.content)))
				}
				return nil
			}))
		}
	}
	expectEqual(t, "the files", digests, map[string]string{
		"00000001000000000000000D": "51e074e192f6",
		"00000001000000000000000E": "d72aae7c7bfb",
		"00000001000000000000000F": "22386892baf3",
		"000000010000000000000010": "4b04f3227698",
		"00000002.history":         "610057495436",
		"000000020000000000000011": "02545d2e69e6",
	})
}

func TestBaseBackupIsVerifiedWithItsWAL(t *testing.T) {
	o := newOperator(t, withoutHosts(dayAfter))
	frozenWAL.copyTo(o)
	o.succeed(frozenWAL.getConfiguration(o) + " " + walBase)
	must(t, os.Rename("recovered/cluster.rq.hcl", "cluster.rq.hcl")) // it has the point_in_time block
	expectText(t, o.expectCheckIsRecorded(walBase), "the WAL of shop_db is complete and unchanged up to")
	expectEqual(t, "PG_VERSION", o.succeed("backup files -out - "+walBase+" shop_pgdata PG_VERSION"), "15\n")
	expectText(t, o.succeed("backup files -out - "+walBase+" shop_pgdata backup_label"), "START TIMELINE: 1")
}

func TestNotesOfDamageEndAWindow(t *testing.T) {
	repo := frozenWAL.open(t)
	must(t, os.CopyFS("repository", os.DirFS(filepath.Join(testdata, "wal-notes"))))
	expectEqual(t, "the windows", windowsOf(readWALArchive(t, repo)), []string{"06:06:11 to 06:07:15"})
	if archive := readWALArchive(t, repo); !archive.IsCutByDamage(archive.Bases[0]) {
		t.Error("the backup counts as leading to all of its WAL")
	}
}

// The copy is not encrypted, so that every archive has to be opened and stored anew.
func TestBaseBackupIsCopiedWithItsWAL(t *testing.T) {
	o := newOperator(t, withoutHosts(dayAfter))
	frozenWAL.copyTo(o)
	plainURL, stickURL := "file://"+filepath.Join(o.dir, "plain"), "file://"+filepath.Join(o.dir, "stick")
	plain := fmt.Sprintf("repository \"plain\" {\n  url = %q\n  plaintext = true\n}\n", plainURL)
	must(t, os.WriteFile("plain.rq.hcl", []byte(plain), 0o600))
	for target, options := range map[string]repository.Options{
		"-to plain":           {URL: plainURL},
		"-to-url " + stickURL: {URL: stickURL, IdentityFile: identityFile, VerifyKeys: []string{verifyKey}},
	} {
		command := "backup copy -from backups " + target + " " + walBase
		expectText(t, o.succeed(command), "the WAL of shop_db up to 2027-01-06 06:07:52")
		expectText(t, o.succeed(command), "with 0 new batches")
		options.Cluster = "prod"
		repo, err := repository.Open(t.Context(), options)
		must(t, err)
		expectEqual(t, "the windows", windowsOf(readWALArchive(t, repo)), frozenWindows)
		expectSegmentsUpToSecondTimeline(t, repo)
		must(t, repo.Close())
	}
}
