package observation_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

func TestVanishedBackupsAreAnAlarm(t *testing.T) {
	const alarm, allClear = ` vanished from repository "offsite"`, "prod: backup state is good again"
	receiver, dir, ctx := notifytest.HTTP(t), t.TempDir(), t.Context()
	n := workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Backups: []schema.Backup{{Name: "state", Repository: "offsite", MaxAge: time.Hour,
		Notify: &schema.Notify{URLs: []schema.Secret{schema.NewSecret("ntfy://" + receiver.Address + "/topic?scheme=http")}, Heartbeat: schema.NewSecret("http://" + receiver.Address + "/beat")}}}})
	n.Now = func() time.Time { return time.Date(2026, 3, 1, 3, 10, 32, 0, time.UTC) }
	notifier, observer, assessor := notify.New(n), observation.NewObserver(n), assessment.NewAssessor(n)
	var known observation.Knowledge
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	n.Config().Repositories = []schema.Repository{{Name: "offsite", URL: "file://" + dir, Plaintext: true}}
	repo, err := repository.Open(ctx, catalog.RepositoryOptions(n.Config(), n.Config().Repositories[0], n.JournalDir))
	check(err)
	id := func(i int) string { return fmt.Sprintf("20260201T000000Z-%06d", i) }
	manifest := func(i int) string { return filepath.Join(dir, "prod", id(i), "manifest.json") }
	observeNow := func() state.Repository {
		observed := observe.Repositories(ctx, n.Config(), observe.Options{SeenRepositories: catalog.SeenRepositoriesDir(n.JournalDir)})
		observer.VanishedBackupDetector.AddLosses(observed)
		known = observation.WithInventory(n, &state.State{Repositories: observed})
		return observed[0]
	}
	night := func(i int, message string, heartbeat bool) {
		t.Helper()
		observeNow()
		b := state.Backup{ID: id(i), Kind: state.KindRegular, Cluster: "prod", Backup: "state", Verified: "objects", TakenAt: n.Now().Add(-20 * time.Second),
			Data: []state.BackupData{{Kind: state.DataVolume, Name: "shop_db", Node: "w1", Found: true, Application: "shop"}}}
		w, err := repo.Create(ctx, b.ID)
		check(err)
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
		check(err, w.Commit(ctx, b))
		observer.VanishedBackupDetector.AddNewlyStoredBackup("offsite", &b)
		known = observer.VanishedBackupDetector.SaveListsAndNoteLosses(ctx, known, observation.SaveOptions{})
		notifier.NotifyOfBackupRunEnd("state", n.Now(), nil, assessor.VerdictInput(known, nil, assessment.NewBackups{Made: []state.Backup{b}}))
		receiver.Expect(t, message, heartbeat)
	}
	night(1, "", true)
	night(2, "", true)
	repo.RecordBackupRemoval(ctx, id(1), state.AbsenceRemoved, repo.Remove(ctx, id(1)))
	night(3, "", true)

	repo.RecordBackupRemoval(ctx, id(2), state.AbsenceRemoved, errors.New("refused"))
	whole, err := os.ReadFile(manifest(2))
	check(err, os.WriteFile(manifest(2), []byte("garbage"), 0o600))
	mark := filepath.Join(dir, "prod.restic", "node-m1.00000000."+id(0), "requeen-suspect")
	check(os.MkdirAll(filepath.Dir(mark), 0o700), os.WriteFile(filepath.Join(filepath.Dir(mark), "config"), nil, 0o600))
	observeNow()
	observer.VanishedBackupDetector.MarkSuspectAfterNewLosses(ctx)
	check(os.Remove(mark)) // as the read-back does
	night(4, "At least 1 backup has"+alarm, false)
	observeNow()
	if observer.VanishedBackupDetector.MarkSuspectAfterNewLosses(ctx); os.Remove(mark) == nil {
		t.Error("one loss has the data read back twice")
	}
	check(os.WriteFile(manifest(2), whole, 0o600))
	night(5, allClear, true)

	all, err := filepath.Glob(filepath.Join(dir, "*")) // the marker too
	for _, path := range all {
		check(err, os.RemoveAll(path))
	}
	night(6, "At least 4 backups have"+alarm, false)
	night(7, "", false)
	check(os.Rename(dir, dir+".away"), os.Mkdir(dir, 0o700))
	device, err := filepath.Glob(filepath.Join(catalog.SeenRepositoriesDir(n.JournalDir), ".*"))
	check(err, os.WriteFile(device[0], []byte("0 2"), 0o600)) // a real disk is another device
	if r := observeNow(); r.Looked == state.Present || len(r.Lost) != 4 {
		t.Errorf("while the disk is not mounted: %+v", r)
	}
	check(os.Remove(dir), os.Rename(dir+".away", dir))

	own := n.JournalDir
	n.JournalDir = t.TempDir()
	if r := observeNow(); len(r.Lost) != 4 {
		t.Errorf("another machine sees the losses %v", r.Lost)
	}
	observer.VanishedBackupDetector.SaveListsAndNoteLosses(ctx, known, observation.SaveOptions{AcceptsVanishedBackups: true})
	n.JournalDir = own
	night(8, allClear, true)

	for i := range 110 {
		repo.RecordBackupRemoval(ctx, id(100+i), state.AbsencePruned, nil)
	}
	night(9, "", true)
	if notes := observeNow().Absences; len(notes) != 100+4 {
		t.Errorf("%d notes stay", len(notes))
	}
}
