package contents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// Levels of a check of a backup at rest that need no host.
const (
	LevelObjects = state.LevelObjects
	LevelRaft    = state.LevelRaft
)

// Checked is what a check of a backup at rest proved.
type Checked struct {
	Level  string           `json:"level"`
	Report state.RaftReport `json:"raft"`
	// Short says why a higher level was not tried, empty when it was reached.
	Short string `json:"short,omitempty"`
}

// Check reads a stored backup again: first every object's digest, then, with
// an identity, the swarm directory itself on a private copy. unlockKey is
// needed for a backup of an auto-locked swarm.
func Check(ctx context.Context, repo *repository.Repository, b state.Backup, identity bool, unlockKey []byte) (Checked, error) {
	if err := repo.VerifyObjects(ctx, b.ID); err != nil {
		return Checked{}, err
	}
	return Opens(ctx, repo, b, identity, unlockKey)
}

// Opens is Check of a backup whose stored bytes were read back by whoever stored them: to
// read hundreds of gigabytes of data once more would prove nothing.
func Opens(ctx context.Context, repo *repository.Repository, b state.Backup, identity bool, unlockKey []byte) (Checked, error) {
	done := Checked{Level: LevelObjects}
	switch {
	case !identity && !b.PlainStored:
		done.Short = "the repository block sets no identity, so nothing was decrypted"
		return done, nil
	case b.Autolocked && len(unlockKey) == 0 && !b.KeyEscrowed():
		done.Short = fmt.Sprintf("the swarm was auto-locked: cluster.unlock_key must be the key that was valid when "+
			"the backup was made (fingerprint %s)", b.KeySHA256)
		return done, nil
	}
	unlockKey, err := keyring.KeyOf(ctx, repo, b, unlockKey)
	if err == nil {
		err = keyring.KeyOfItsTime(b, unlockKey)
	}
	if err != nil {
		return done, err
	}
	report, err := openObjects(ctx, repo, b, b.Stored, unlockKey, nil)
	if err != nil {
		return done, err
	}
	return Checked{Level: LevelRaft, Report: report}, sameAsManifest(report, b)
}

// openSwarm is openObjects of the swarm's archive alone: it proves nothing of the others,
// which hold the applications' data and may take hours to read.
func openSwarm(ctx context.Context, repo *repository.Repository, b state.Backup, unlockKey []byte, also func(dir string) error) (state.RaftReport, error) {
	swarm := slices.DeleteFunc(slices.Clone(b.Stored), func(o state.StoredObject) bool { return !isSwarm(o.Name) })
	return openObjects(ctx, repo, b, swarm, unlockKey, also)
}

func isSwarm(object string) bool { return strings.HasPrefix(object, "swarm.tar") }

// openObjects opens objects of a backup on a private copy and proves its raft log; also, where
// it is given, reads the proved directory further while it is there.
func openObjects(ctx context.Context, repo *repository.Repository, b state.Backup, objects []state.StoredObject, unlockKey []byte, also func(dir string) error) (report state.RaftReport, err error) {
	private, err := privatedir.New(ctx, "check")
	if err != nil {
		return report, err
	}
	defer func() {
		if errors.Is(err, syscall.ENOSPC) { // it says how much is needed, and where
			err = cmp.Or(private.EnsureRoom(2*swarmArchiveStoredBytes(b)+swarmcopy.RaftLoaderExtraDiskBytes), err)
		}
		err = errors.Join(err, private.Close())
	}()
	// Each object is opened in a directory of its own, so that none can stand for a
	// part of another.
	swarm := ""
	for _, object := range objects {
		if isData(b, object.Name) {
			if err := checkData(ctx, repo, b, object); err != nil {
				return report, err
			}
			continue
		}
		dir := filepath.Join(private.Dir(), object.Name)
		if err := unpack(ctx, repo, b.ID, object.Name, dir); err != nil {
			return report, err
		}
		if isSwarm(object.Name) {
			swarm = filepath.Join(dir, "swarm")
		}
	}
	if swarm == "" {
		return report, diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " has no swarm archive",
			Detail: "Its manifest does not list swarm.tar, so there is nothing to restore from.",
			Remedy: "use another backup"}
	}
	if len(unlockKey) == 0 {
		unlockKey = nil
	}
	report, err = raftdir.Verify(ctx, swarm, raftdir.Options{UnlockKey: unlockKey, MinIndex: b.Raft.Index})
	if err != nil || also == nil {
		return report, err
	}
	return report, also(swarm)
}

func unpack(ctx context.Context, repo *repository.Repository, id, object, dir string) (err error) {
	stream, err := repo.OpenObject(ctx, id, object)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stream.Close()) }()
	_, err = archive.ExtractTar(stream, dir)
	return err
}

// sameAsManifest compares what was read with what the manifest says.
func sameAsManifest(r state.RaftReport, b state.Backup) error {
	if r.ClusterID == b.SwarmID && r.Index == b.Raft.Index && r.Term == b.Raft.Term && r.Objects == b.Raft.Objects {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The archive is not the one that the manifest describes",
		Detail: fmt.Sprintf("The manifest says swarm %s, term %d, index %d; the archive holds swarm %s, term %d, index %d.",
			b.SwarmID, b.Raft.Term, b.Raft.Index, r.ClusterID, r.Term, r.Index),
		Remedy: "somebody changed the repository: don't restore from this backup"}
}

// isData tells whether an object is an archive of an application's data.
func isData(b state.Backup, object string) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Object == object && object != "" })
}

// checkData opens an object of an application's data. Of one in restic it opens only the password: to read
// all data each night would undo what incremental saves, and VerifySnapshots checks them.
func checkData(ctx context.Context, repo *repository.Repository, b state.Backup, o state.StoredObject) error {
	if !o.InRestic() {
		return listData(ctx, repo, b, o.Name)
	}
	stream, err := repo.OpenOwn(ctx, b.ID, o.Name)
	if err != nil {
		return err
	}
	_, err = archive.ListTar(stream)
	return errors.Join(err, stream.Close())
}

// listData opens an archive of data and lists it to its end, of any size: nothing of it
// is kept.
func listData(ctx context.Context, repo *repository.Repository, b state.Backup, object string) (err error) {
	stream, err := repo.OpenObject(ctx, b.ID, object)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stream.Close()) }()
	entries, err := archive.ListTar(stream)
	if err != nil {
		return fmt.Errorf("%s of backup %s: %w", object, b.ID, err)
	}
	for _, d := range b.Data {
		if d.Object == object && !d.HasEntries(entries) {
			return diag.Diagnostic{Severity: diag.Error, Summary: "The archive is not the one that the manifest describes",
				Detail: fmt.Sprintf("The manifest lists %d entries for %s, but %s of backup %s holds %d.", d.Files,
					d.ID(), object, b.ID, entries),
				Remedy: "somebody changed the repository: don't restore from this backup"}
		}
	}
	return nil
}
