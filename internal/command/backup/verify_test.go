package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/world/effects/contents"
)

// TestADrillIsNotedWithEachCopy: one of them may be all that is left one day. Damage in one storage is none in the
// other.
func TestADrillIsNotedWithEachCopy(t *testing.T) {
	const id = "20260301T031000Z-0a1b2c"
	for _, damaged := range []bool{false, true} {
		nas, _ := fixture.Holding(t, "nas", id)
		offsite, _ := fixture.Holding(t, "offsite", id)
		other, _ := fixture.Holding(t, "other", "20260302T031000Z-0a1b2c")
		open := catalog.Catalog{RepositoriesByName: map[string]*repository.Repository{"nas": nas.Repo, "offsite": offsite.Repo, "other": other.Repo}}
		b, err := nas.Repo.GetBackup(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		if why := open.RecordDrillWithBackupCopies(t.Context(), nas.Repo, b, state.Drill{At: time.Now(), Node: "w1", Problem: "bad", Damaged: damaged}); why != "" {
			t.Error(why)
		}
		for _, repo := range []*repository.Repository{nas.Repo, offsite.Repo} {
			there, err := repo.GetBackup(t.Context(), id)
			if want := repo == nas.Repo || !damaged; err != nil || (len(there.Suspect) > 0) != want {
				t.Errorf("in %s, damaged %v: suspect for %q, %v", repo.Name(), damaged, there.Suspect, err)
			}
		}
		if why := open.RecordDrillWithBackupCopies(t.Context(), offsite.Repo, b, state.Drill{At: time.Now().Add(time.Hour), Node: "w1"}); why != "" {
			t.Error(why)
		}
		if there, err := nas.Repo.GetBackup(t.Context(), id); err != nil || (len(there.Suspect) > 0) != damaged {
			t.Errorf("its copy came back whole, damaged %v: suspect for %q, %v", damaged, there.Suspect, err)
		}
	}
}

// TestTheWholeCopyIsDrilled: the newest backup is damaged in one repository, which the listing tells. That in the other
// one is tried, and no older backup.
func TestTheWholeCopyIsDrilled(t *testing.T) {
	const older, id = "20260228T031000Z-0a1b2c", "20260301T031000Z-0a1b2c"
	nas, dir := fixture.Holding(t, "nas", older, id)
	offsite, _ := fixture.Holding(t, "offsite", id)
	if err := os.Remove(filepath.Join(dir, "prod", id, "swarm.tar.zst")); err != nil {
		t.Fatal(err)
	}
	open := fixture.OpenedOf(nas, offsite)
	if repo, b, err := open.FindWhole(t.Context(), "latest", catalog.AnyBackup); err != nil || repo != offsite.Repo || b.ID != id {
		t.Errorf("%+v, %v", b, err)
	}
	if repo, b, err := open.FindBackupWithSource(t.Context(), id, "pgdata"); err != nil || repo != offsite.Repo {
		t.Errorf("files are looked for in the damaged copy: %+v, %v", b, err)
	}
}

// TestWhatWasProvedBeforeADrill: that no host could try the backup takes nothing back, and is no drill of it.
func TestWhatWasProvedBeforeADrill(t *testing.T) {
	raft := verified{Checked: contents.Checked{Level: state.LevelRaft}}
	for name, c := range map[string]struct {
		drill        state.Drill
		err          error
		level, short string
		drilled      bool
	}{
		"whole":     {level: state.LevelBoot, drilled: true},
		"not whole": {drill: state.Drill{Problem: "node n1 is not in the swarm"}, level: state.LevelRaft, short: "node n1 is not in the swarm", drilled: true},
		"not tried": {err: errors.New("dockerd is not installed"), level: state.LevelRaft, short: "dockerd is not installed"},
	} {
		if v := raft.booted(c.drill, c.err); v.Level != c.level || v.Short != c.short || (v.Drill != nil) != c.drilled {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

// TestACheckThatFoundDamageIsNoted: the backup counts no more, until a check finds it whole. That a storage did not
// answer is no damage.
func TestACheckThatFoundDamageIsNoted(t *testing.T) {
	const id = "20260301T031000Z-0a1b2c"
	nas, dir := fixture.Holding(t, "nas", id)
	at := time.Date(2026, 3, 2, 3, 0, 0, 0, time.UTC)
	object := filepath.Join(dir, "prod", id, "swarm.tar.zst")
	good, err := os.ReadFile(object)
	if err != nil {
		t.Fatal(err)
	}
	bad := append(good[:len(good)-1:len(good)-1], good[len(good)-1]^1)
	b, _ := nas.Repo.GetBackup(t.Context(), id)
	for _, c := range []struct {
		found   error
		suspect bool
	}{{repoerr.ErrUnavailable, false}, {nil, true}} {
		if c.found == nil {
			if err := os.WriteFile(object, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			c.found = nas.Repo.VerifyObjects(t.Context(), id)
		}
		if err := noteDamage(t.Context(), nas.Repo, b, at, c.found); err != nil {
			t.Error(err)
		}
		if b, err := nas.Repo.GetBackup(t.Context(), id); err != nil || (len(b.Suspect) == 1) != c.suspect {
			t.Errorf("after %v: suspect for %q, %v", c.found, b.Suspect, err)
		}
	}
	if err := nas.Repo.RecordChecked(t.Context(), id, state.LevelObjects, false, at.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if b, err := nas.Repo.GetBackup(t.Context(), id); err != nil || len(b.Suspect) > 0 {
		t.Errorf("it is whole again, and suspect for %q, %v", b.Suspect, err)
	}
}
