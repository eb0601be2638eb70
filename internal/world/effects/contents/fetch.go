package contents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// Find returns the manifest of the backup id in the repository with the given name. It returns false if the manifest is
// missing, invalid or has a problem.
func (reader *Reader) Find(ctx context.Context, name, id string) (state.Backup, bool, error) {
	repo, err := reader.Reach.OpenRepositoryWithView(ctx, name)
	if err != nil {
		return state.Backup{}, false, err
	}
	defer repo.Close()
	b, err := repo.GetBackupIfListed(ctx, id)
	switch {
	case errors.Is(err, repoerr.ErrNotFound), errors.Is(err, repoerr.ErrManifest):
		return state.Backup{}, false, nil
	case err != nil:
		return state.Backup{}, false, err
	}
	return b, b.Problem == nil, nil
}

// FetchSwarmDirectory copies the swarm directory that a recovery starts from into private storage, and returns its
// path. The directory comes from the operation's backup or, if there is none, from the host that the recovery has
// stopped.
func (reader *Reader) FetchSwarmDirectory(
	ctx context.Context, private *privatedir.Directory, op ports.Operation, progress func(ports.StoreProgress),
) (string, error) {
	if op.Backup == "" {
		copied, err := reader.FetchStoppedHostSwarmDirectory(ctx, private, op, progress)
		return filepath.Join(copied.ExtractedDir, "swarm"), err
	}
	repo, err := reader.Reach.OpenRepositoryWith(ctx, op.Repository, func(o *repository.Options) {
		o.Salvage, o.Reuse = reader.Reach.Salvage, repository.ReuseAnswers
		o.Reads = func(n int64) { progress(ports.StoreProgress{Stage: "fetch", Bytes: n}) }
	})
	if err != nil {
		return "", err
	}
	defer repo.Close()
	progress(ports.StoreProgress{Stage: "fetch"})
	b, err := repo.GetBackup(ctx, op.Backup)
	switch {
	case err != nil:
		return "", err
	case b.Problem != nil:
		return "", DamagedBackupError(op.Backup, b.Problem.Text)
	}
	if err := reader.Keys.RememberKey(ctx, repo, b); err != nil {
		return "", err
	}
	if err := private.EnsureRoom(2*swarmArchiveStoredBytes(b) + swarmcopy.RaftLoaderExtraDiskBytes); err != nil {
		return "", err
	}
	mustVerify := func(object string) bool { return mustVerifyBeforeStopping(b, op, object) }
	if err := repo.VerifyWanted(ctx, b.ID, mustVerify); err != nil {
		return "", err
	}
	for _, o := range b.Stored {
		if strings.HasPrefix(o.Name, "swarm.tar") {
			dir := filepath.Join(private.Dir(), "backup")
			return filepath.Join(dir, "swarm"), unpack(ctx, repo, b.ID, o.Name, dir)
		}
	}
	return "", fmt.Errorf("backup %s holds no swarm directory", op.Backup)
}

// mustVerifyBeforeStopping reports whether a stored object must be verified before a restore stops anything. The
// objects that the swarm needs always are. Application data is verified first only if the swarm is still serving, which
// must not be stopped for data that can't be restored. A swarm that is down does not wait for that, because it can take
// hours; the data's own steps verify it.
func mustVerifyBeforeStopping(b state.Backup, op ports.Operation, object string) bool {
	isWanted := func(d state.BackupData) bool {
		return d.Object == object && slices.Contains(op.Withheld.Record.Sources, d.ID())
	}
	if isNeededBySwarm(b, object) {
		return true
	}
	return op.Serves && slices.ContainsFunc(b.Data, isWanted)
}

// swarmArchiveStoredBytes returns the stored size of a backup's swarm archive. Application data is not counted, because it is
// never unpacked on the machine that runs requeen.
func swarmArchiveStoredBytes(b state.Backup) int64 {
	return lists.Find(b.Stored, func(o state.StoredObject) bool { return strings.HasPrefix(o.Name, "swarm.tar") }).Size
}

// DamagedBackupError returns the diagnostic for a backup that can't be restored because it is damaged. why becomes the
// detail.
func DamagedBackupError(backup, why string) error {
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.BackupDamaged, Summary: "Backup " + backup + " can't be restored", Detail: why,
		Remedy: "Use another backup: requeen backup list shows all backups, " +
			"and " + cmdline.PlanRestore(cmdline.AnyBackup).String() + " selects one.",
	}
}

// FetchStoppedHostSwarmDirectory copies the swarm directory of a host whose engine a recovery keeps stopped into
// private storage.
func (reader *Reader) FetchStoppedHostSwarmDirectory(
	ctx context.Context, private *privatedir.Directory, op ports.Operation, progress func(ports.StoreProgress),
) (swarmcopy.SwarmDirectoryCopy, error) {
	h, err := reader.Reach.Host(op.Node)
	if err != nil {
		return swarmcopy.SwarmDirectoryCopy{}, err
	}
	open := func() (io.ReadCloser, error) { return h.OpenHeld(ctx, reach.Surgery(op)) }
	return swarmcopy.DownloadAndExtract(private, op.Node, op.Host.SwarmDir.Bytes, progress, open)
}
