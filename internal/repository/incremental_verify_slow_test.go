//go:build slow

package repository

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// dataPacks returns the packs that hold a night's rows.
func (n *nights) dataPacks() []string {
	return slices.DeleteFunc(n.files("data/*/*"), func(path string) bool {
		info, err := os.Stat(path)
		return err != nil || info.Size() < 100_000
	})
}

func flipByte(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	succeeds(t, err)
	content[len(content)/2]++
	succeeds(t, os.WriteFile(path, content, 0o600))
}

func TestVerifyFindsDamageAndTheNextBackupHeals(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	ofFirst := n.dataPacks()[0]
	damaged := n.backUp(2).Snapshot.Repository
	checks, err := n.VerifySnapshots(ctx, night(1), true, true)
	if err != nil || len(checks) != 1 || checks[0].Source != ordersDump.ID() || checks[0].Bytes < 200_000 || !checks[0].Decrypted {
		t.Fatalf("%+v, %v", checks, err)
	}
	flipByte(t, ofFirst)
	for _, opens := range []bool{false, true} {
		if _, err := n.VerifySnapshots(ctx, night(1), opens, false); !errors.Is(err, repoerr.ErrDigest) {
			t.Errorf("with the identity %v: %v", opens, err)
		}
	}
	if checks, err := n.VerifySnapshots(ctx, night(2), true, false); err != nil || checks[0].Damage == "" {
		t.Errorf("the backup that does not need the pack: %+v, %v", checks, err)
	}
	if backUpOrders(t, n.Repository, night(3), n.password, rowsOf(1)).Snapshot.Repository == damaged {
		t.Error("the next backup stays in the damaged restic repository")
	}
	n.restores(3, rowsOf(1))
	if notes, err := n.PruneSnapshots(ctx, false); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "New backups go into a new") {
		t.Errorf("%q, %v", notes, err)
	}
}

func TestALostPackIsNotForgottenByACheckWithoutIdentity(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	succeeds(t, os.Remove(n.dataPacks()[0]))
	for _, opens := range []bool{true, false} {
		if _, err := n.VerifySnapshots(ctx, night(1), opens, false); !errors.Is(err, repoerr.ErrDigest) {
			t.Errorf("with the identity %v: %v", opens, err)
		}
	}
}

func TestEachNightReadsAShareBack(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	pack := n.dataPacks()[0]
	flipByte(t, pack)
	for day := 7; day <= 35; day += 7 { // a weekly schedule
		n.after(time.Duration(day) * 24 * time.Hour)
		succeeds(t, n.ReadBackDailyPortion(ctx, "w1"))
	}
	if damaged := n.last.Snapshot.Repository; n.backUp(2).Snapshot.Repository == damaged || !n.isMarked(1) {
		t.Error("the damage is not found in five weeks")
	}
}

func TestNoDamageFailsTwoNights(t *testing.T) {
	t.Parallel()
	changed := func(content []byte) []byte { content[len(content)/2]++; return content }
	shortened := func(content []byte) []byte { return content[:8] }
	replaced := func(old, with string) func([]byte) []byte {
		return func(content []byte) []byte { return bytes.Replace(content, []byte(old), []byte(with), 1) }
	}
	for name, c := range map[string]struct {
		files  string
		damage func([]byte) []byte // nil removes the file
	}{
		"a changed config":        {"config", changed},
		"a shortened config":      {"config", shortened},
		"a key that is no base64": {"keys/*", replaced(`"salt":"`, `"salt":"!`)},
		"a key that is no JSON":   {"keys/*", shortened},
		"a key with another cost": {"keys/*", replaced(`"N":1024`, `"N":1025`)},
		"a lost key":              {"keys/*", nil},
		"a changed index":         {"index/*", changed},
		"a shortened index":       {"index/*", shortened},
		"a changed snapshot":      {"snapshots/*", changed},
		"changed packs":           {"data/*/*", changed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNights(t, 1)
			first := n.last.Snapshot.Repository
			for _, path := range n.files(c.files) {
				content, err := os.ReadFile(path)
				succeeds(t, errors.Join(err, os.Remove(path)))
				if c.damage != nil {
					succeeds(t, os.WriteFile(path, c.damage(content), 0o600))
				}
			}
			in, err := n.OpenOrCreateNodeRestic(ctx, "w1", n.password)
			succeeds(t, err)
			_, _ = putStream(in, ordersDump, bytes.NewReader(rowsOf(1))) // the night ends here, whatever came of it
			if n.backUp(3).Snapshot.Repository == first {
				t.Error("the source does not begin anew")
			}
			if isRebuilt := c.files == "index/*"; n.isMarked(1) == isRebuilt {
				t.Errorf("the backup is marked: %v", isRebuilt)
			}
		})
	}
}

// Whichever byte of the key is damaged, it is found without restic, also by a reader that has begun with restic.
func TestEveryByteOfTheKeyCounts(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	repo, path := n.resticRepository(n.last.Snapshot.Repository, n.password), n.files("keys/*")[0]
	key, err := os.ReadFile(path)
	succeeds(t, errors.Join(err, repo.VerifyKeyAndSnapshotFile(ctx, n.last.Snapshot.ID)))
	for i := range key {
		damaged := bytes.Clone(key)
		damaged[i] = '!'
		succeeds(t, os.WriteFile(path, damaged, 0o600))
		if err := repo.VerifyKeyAndSnapshotFile(ctx, n.last.Snapshot.ID); !errors.Is(err, restic.ErrDamaged) {
			t.Errorf("byte %d: %v", i, err)
		}
	}
	if err := repo.VerifyAllData(ctx, n.last.Snapshot.ID, "", nil); !errors.Is(err, restic.ErrDamaged) {
		t.Errorf("reading: %v", err)
	}
}

func TestABackupWithoutItsResticRepositoryIsDamaged(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	succeeds(t, os.Remove(n.files("snapshots/*")[0]))
	if err := n.VerifyObjects(ctx, night(1)); !errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("the password alone passes: %v", err)
	}
	succeeds(t, os.RemoveAll(n.files("")[0]))
	_ = n.VerifyObjects(ctx, night(1))
	list, err := n.List(ctx)
	if b, _ := n.GetBackup(ctx, night(1)); err != nil || list[0].Problem == nil || b.Problem == nil {
		t.Errorf("%+v, %v", list, err)
	}
}

// elsewhere returns an empty repository for copies, with the same recipients or with others.
func (n *nights) elsewhere(sameRecipients bool) *nights {
	to := newNights(n.t, 0)
	if to.last = n.last; sameRecipients {
		to.recipients, to.opts.Recipients, to.identity = n.recipients, n.opts.Recipients, n.identity
	}
	return to
}

func (n *nights) copyFrom(from *nights, i int) error {
	_, err := n.Copy(ctx, from.Repository, night(i), nil)
	return err
}

func TestACopyAddsOnlyNewChunksAndIsPrunedByItself(t *testing.T) {
	t.Parallel()
	from := newNights(t, 2)
	backUpOrders(t, from.Repository, night(3), from.password, rowsOf(2))
	to := from.elsewhere(true)
	for i := 1; i <= 3; i++ {
		succeeds(t, to.copyFrom(from, i))
	}
	to.holdsNights(2)
	if snapshots := to.files("snapshots/*"); len(snapshots) != 3 {
		t.Errorf("the copies have the snapshots %q", snapshots)
	}
	succeeds(t, to.Remove(ctx, night(1)))
	to.prune()
	to.holdsNights(1)
	succeeds(t, from.Remove(ctx, night(2)))
	succeeds(t, from.Remove(ctx, night(3)))
	from.prune()
	to.restores(3, rowsOf(2))
	succeeds(t, to.copyFrom(from, 1))
	to.restores(1, rowsOf(1))
	if to.ReuseOrCreateResticPassword(ctx, "w1") != from.password {
		t.Error("a backup into the copy's repository would upload everything")
	}
}

func TestACopyForOtherRecipients(t *testing.T) {
	t.Parallel()
	from := newNights(t, 1)
	to := from.elsewhere(false)
	succeeds(t, to.copyFrom(from, 1))
	to.restores(1, rowsOf(1))
	onward := to.elsewhere(true)
	succeeds(t, onward.copyFrom(to, 1))
	if to.ReuseOrCreateResticPassword(ctx, "w1") == from.password || onward.ReuseOrCreateResticPassword(ctx, "w1") == from.password {
		t.Error("the old identity would open new backups")
	}
}

func TestACopyWithoutIdentityAsksTheHost(t *testing.T) {
	t.Parallel()
	from := newNights(t, 1)
	to := from.elsewhere(true)
	from.identity = ""
	if err := to.copyFrom(from, 1); !errors.Is(err, repoerr.ErrNoIdentity) {
		t.Errorf("without a password: %v", err)
	}
	from.opts.HostPasswords = func(context.Context, string, string) []string { return []string{restic.NewPassword(), from.password} }
	succeeds(t, to.copyFrom(from, 1))
	to.restores(1, rowsOf(1))
}

func TestDamageOnEitherSideOfACopyHeals(t *testing.T) {
	t.Parallel()
	for _, inCopy := range []bool{false, true} {
		from := newNights(t, 1)
		to := from.elsewhere(true)
		if inCopy {
			succeeds(t, to.copyFrom(from, 1))
			succeeds(t, os.Remove(to.dataPacks()[0]))
		} else {
			flipByte(t, from.dataPacks()[0])
		}
		backUpOrders(t, from.Repository, night(2), from.password, rowsOf(1))
		if err := to.copyFrom(from, 2); !errors.Is(err, repoerr.ErrDigest) {
			t.Errorf("damage in the copy %v: %v", inCopy, err)
		}
		if from.isMarked(2) == inCopy {
			t.Errorf("damage in the copy %v: the original has the wrong mark", inCopy)
		}
		from.backUp(3)
		succeeds(t, to.copyFrom(from, 3))
		to.restores(3, rowsOf(3))
	}
}

func (n *nights) isMarked(i int) bool {
	n.t.Helper()
	b, err := n.GetBackup(ctx, night(i))
	if err != nil || len(b.Suspect) > 0 {
		n.t.Errorf("night %d is lost as a whole: %q, %v", i, b.Suspect, err)
	}
	return b.IsDamaged(ordersDump.ID())
}

func TestANightMarksEveryBackupThatSharesTheDamage(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	pack := n.dataPacks()[0]
	backUpOrders(t, n.Repository, night(2), n.password, rowsOf(1))
	n.backUp(3)
	succeeds(t, os.Rename(pack, pack+".away"))
	identity := n.identity
	n.identity = "" // as in a schedule's run
	var found ResticDamageFinding
	n.opts.OnDamage = func(f ResticDamageFinding) { found = f }
	in, s := n.upload(1)
	if _, err := in.PutUncommittedSnapshot(ctx, night(4), s); err == nil || !in.CheckIfDamaged(ctx) {
		t.Fatalf("the upload builds on a missing pack: %v", err)
	}
	backUpOrders(t, n.Repository, night(4), n.password, rowsOf(1))
	n.identity = identity
	n.restores(4, rowsOf(1))
	if marks := []bool{n.isMarked(1), n.isMarked(2), n.isMarked(3), n.isMarked(4)}; !slices.Equal(marks, []bool{true, true, false, false}) {
		t.Errorf("the marks are %v", marks)
	}
	if len(found.DamageByBackupID) != 2 || !strings.Contains(found.Cause, filepath.Base(pack)[:8]) {
		t.Errorf("the finding is %+v", found)
	}
	succeeds(t, os.Rename(pack+".away", pack))
	_, err := n.VerifySnapshots(ctx, night(1), true, false)
	succeeds(t, errors.Join(err, n.RecordChecked(ctx, night(1), state.LevelRaft, true, time.Now())))
	if n.isMarked(1) {
		t.Error("the mark stays after the pack is back")
	}
}
