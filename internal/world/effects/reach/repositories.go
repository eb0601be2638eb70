package reach

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// OpenRepository opens the configured repository with the given name. The caller must close it.
func (r *Reach) OpenRepository(ctx context.Context, name string) (*repository.Repository, error) {
	return r.OpenRepositoryWith(ctx, name, func(*repository.Options) {})
}

// OpenRepositoryForRestore opens a repository for a restore. It shares the run's cache, so that each backup's manifest,
// list of data and passwords are read only once.
func (r *Reach) OpenRepositoryForRestore(ctx context.Context, name string) (*repository.Repository, error) {
	return r.OpenRepositoryWith(ctx, name, func(o *repository.Options) {
		o.Cache, o.Reuse = &r.Cache, repository.ReuseAnswers
		o.Salvage = r.Salvage
	})
}

// OpenRepositoryWithView opens a repository that reuses what the command has already listed and read.
func (r *Reach) OpenRepositoryWithView(ctx context.Context, name string) (*repository.Repository, error) {
	return r.OpenRepositoryForBackup(ctx, name, func(*repository.Options) {})
}

// OpenRepositoryForBackup is OpenRepositoryWithView, with the options adjusted by set.
func (r *Reach) OpenRepositoryForBackup(
	ctx context.Context, name string, set func(*repository.Options),
) (*repository.Repository, error) {
	return r.OpenRepositoryWith(ctx, name, func(o *repository.Options) {
		o.Reuse = repository.ReuseAnswers
		set(o)
	})
}

// OpenRepositoryWith opens the configured repository with the given name, with its options adjusted by set.
func (r *Reach) OpenRepositoryWith(
	ctx context.Context, name string, set func(*repository.Options),
) (*repository.Repository, error) {
	o, ok := r.Repositories[name]
	if !ok {
		return nil, fmt.Errorf("repository %q is not declared", name)
	}
	o.Patient = true
	o.HostPasswords = r.ResticPasswordsOnHost
	set(&o)
	return repository.Open(ctx, o)
}

// PutFilesAsArchive stores files as one tar archive in a backup, and adds the archive to the backup's manifest.
func PutFilesAsArchive(
	ctx context.Context, writer *repository.Writer, manifest *state.Backup, object string, files ...archive.File,
) error {
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, files); err != nil {
		return err
	}
	stored, err := writer.Put(ctx, object, &packed, nil)
	manifest.Stored = append(manifest.Stored, stored)
	return err
}

// passwordFetchTimeout is the timeout for fetching the restic passwords from a host, including the SSH login.
const passwordFetchTimeout = 30 * time.Second

// ResticPasswordsOnHost returns the restic passwords that a node's host keeps under names that begin with prefix. It returns
// nil if the host does not respond.
func (r *Reach) ResticPasswordsOnHost(ctx context.Context, node, prefix string) []string {
	if r.Pool == nil {
		return nil
	}
	h, err := r.Host(node)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, passwordFetchTimeout)
	defer cancel()
	passwords, _ := h.ResticPasswords(ctx, prefix)
	return passwords
}

// WithReadBackProgress returns a repository option that reports to progress how many bytes have been read back for
// verification.
func WithReadBackProgress(progress func(ports.StoreProgress)) func(*repository.Options) {
	return func(o *repository.Options) {
		o.Reads = func(n int64) { progress(ports.StoreProgress{Stage: ports.StageCheck, Bytes: n}) }
	}
}

// NewProgressReader wraps r in a reader that reports the number of bytes read so far to progress.
func NewProgressReader(r io.Reader, stage string, total int64, progress func(ports.StoreProgress)) io.Reader {
	report := func(n int64) { progress(ports.StoreProgress{Stage: stage, Bytes: n, Total: total}) }
	return &wait.Reader{R: r, Report: report}
}
