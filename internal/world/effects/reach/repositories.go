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

func (r *Reach) Repository(ctx context.Context, name string) (*repository.Repository, error) {
	return r.RepositoryWith(ctx, name, func(*repository.Options) {})
}

// RepositoryToRestore reads a backup's manifest, list of data and passwords once in a run.
func (r *Reach) RepositoryToRestore(ctx context.Context, name string) (*repository.Repository, error) {
	return r.RepositoryWith(ctx, name, func(o *repository.Options) { o.Cache, o.Salvage = &r.Cache, r.Salvage })
}

// RepositoryToStore does not read the manifests of earlier backups again.
func (r *Reach) RepositoryToStore(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error) {
	return r.RepositoryWith(ctx, name, func(o *repository.Options) {
		o.Manifests = r.Manifests
		set(o)
	})
}

func (r *Reach) RepositoryWith(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error) {
	o, ok := r.Repositories[name]
	if !ok {
		return nil, fmt.Errorf("repository %s is not declared", name)
	}
	o.Patient, o.HostPasswords = true, r.HostPasswords
	set(&o)
	return repository.Open(ctx, o)
}

// PutFiles stores files as one archive of a backup, and adds the archive to the manifest.
func PutFiles(ctx context.Context, writer *repository.Writer, manifest *state.Backup, object string, files ...archive.File) error {
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, files); err != nil {
		return err
	}
	stored, err := writer.Put(ctx, object, &packed, nil)
	manifest.Stored = append(manifest.Stored, stored)
	return err
}

// passwordTimeout bounds the question to a host for its passwords, with the login.
const passwordTimeout = 30 * time.Second

// HostPasswords returns the restic passwords that a node's host keeps under names with a prefix. A host that
// does not answer has none.
func (r *Reach) HostPasswords(ctx context.Context, node, prefix string) []string {
	if r.Pool == nil {
		return nil
	}
	h, err := r.Host(node)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, passwordTimeout)
	defer cancel()
	passwords, _ := h.ResticPasswords(ctx, prefix)
	return passwords
}

// Reporting lets a repository tell how far it has read back what was stored.
func Reporting(progress func(ports.StoreProgress)) func(*repository.Options) {
	return func(o *repository.Options) {
		o.Reads = func(n int64) { progress(ports.StoreProgress{Stage: ports.StageCheck, Bytes: n}) }
	}
}

// Counting reports how much was read from r.
func Counting(r io.Reader, stage string, total int64, progress func(ports.StoreProgress)) io.Reader {
	return &wait.Reader{R: r, Report: func(n int64) { progress(ports.StoreProgress{Stage: stage, Bytes: n, Total: total}) }}
}
