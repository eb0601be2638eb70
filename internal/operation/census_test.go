package operation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestVanishedBackupsAreAnAlarm(t *testing.T) {
	const alarm, allClear = ` vanished from repository "offsite"`, "prod: backup state is good again"
	n, dir, ctx := newNotified(t), t.TempDir(), t.Context()
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	n.cfg.Repositories = []schema.Repository{{Name: "offsite", URL: "file://" + dir, Plaintext: true}}
	repo, err := repository.Open(ctx, repositoryOptions(n.cfg, n.cfg.Repositories[0], n.journal))
	check(err)
	id := func(i int) string { return fmt.Sprintf("20260201T000000Z-%06d", i) }
	manifest := func(i int) string { return filepath.Join(dir, "prod", id(i), "manifest.json") }
	observeNow := func() state.Repository {
		n.inventoried = &state.State{Repositories: observe.Repositories(ctx, n.cfg, observe.Options{SeenRepositories: seenRepositories(n.journal)})}
		n.takeCensus(n.readCensus(), n.inventoried.Repositories)
		return n.inventoried.Repositories[0]
	}
	night := func(i int, message string, heartbeat bool) {
		t.Helper()
		observeNow()
		b := n.backup()
		b.ID = id(i)
		w, err := repo.Create(ctx, b.ID)
		check(err)
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
		check(err, w.Commit(ctx, b))
		n.countStored("offsite", &b)
		n.recordCensus(ctx, false)
		n.run(nil, b)
		n.expect(message, heartbeat)
	}
	night(1, "", true)
	night(2, "", true)
	repo.NoteRemoval(ctx, id(1), state.AbsenceRemoved, repo.Remove(ctx, id(1)))
	night(3, "", true)

	repo.NoteRemoval(ctx, id(2), state.AbsenceRemoved, errors.New("refused"))
	whole, err := os.ReadFile(manifest(2))
	check(err, os.WriteFile(manifest(2), []byte("garbage"), 0o600))
	mark := filepath.Join(dir, "prod.restic", "node-m1.00000000."+id(0), "requeen-suspect")
	check(os.MkdirAll(filepath.Dir(mark), 0o700), os.WriteFile(filepath.Join(filepath.Dir(mark), "config"), nil, 0o600))
	observeNow()
	n.markNewLosses(ctx)
	check(os.Remove(mark)) // as the read-back does
	night(4, "At least 1 backup has"+alarm, false)
	observeNow()
	if n.markNewLosses(ctx); os.Remove(mark) == nil {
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
	device, err := filepath.Glob(filepath.Join(seenRepositories(n.journal), ".*"))
	check(err, os.WriteFile(device[0], []byte("0 2"), 0o600)) // a real disk is another device
	if r := observeNow(); r.Looked == state.Present || len(r.Lost) != 4 {
		t.Errorf("while the disk is not mounted: %+v", r)
	}
	check(os.Remove(dir), os.Rename(dir+".away", dir))

	own := n.journal
	n.journal = t.TempDir()
	if r := observeNow(); len(r.Lost) != 4 {
		t.Errorf("another machine sees the losses %v", r.Lost)
	}
	n.recordCensus(ctx, true)
	n.journal = own
	night(8, allClear, true)

	for i := range 110 {
		repo.NoteRemoval(ctx, id(100+i), state.AbsencePruned, nil)
	}
	night(9, "", true)
	if notes := observeNow().Absences; len(notes) != 100+4 {
		t.Errorf("%d notes stay", len(notes))
	}
}
