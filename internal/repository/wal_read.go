package repository

import (
	"cmp"
	"context"
	"crypto/sha256"
	"io"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// VerifyBatch compares the stored bytes of a batch with its manifest. It needs no identity.
func (w WALArchive) VerifyBatch(ctx context.Context, m WALManifest) error {
	if m.Archive == nil {
		return nil
	}
	return w.readArchiveOrRecordDamage(ctx, m, func(io.Reader) error { return nil })
}

// ReadBatch passes the tar archive of a batch to use, unless the batch has no segments. What use has read is valid only
// if the error is nil.
func (w WALArchive) ReadBatch(ctx context.Context, m WALManifest, use func(io.Reader) error) (err error) {
	if m.Archive == nil {
		return nil
	}
	var identities *encryption.Identities
	if !m.isPlaintext() {
		if identities, err = encryption.LoadIdentities(w.repo.identity); err != nil {
			return err
		}
	}
	return w.readArchiveOrRecordDamage(ctx, m, func(in io.Reader) error {
		if identities != nil {
			if in, err = identities.Decrypt(in); err != nil {
				return identities.ExplainDecryptError(err, m.Recipients)
			}
		}
		plain, err := archive.Decompress(in, maxWindow)
		if err != nil {
			return err
		}
		defer func() { _ = plain.Close() }()
		return use(plain)
	})
}

// readArchiveOrRecordDamage is readArchive for a batch that exists. Damage is a *WALDamageError.
func (w WALArchive) readArchiveOrRecordDamage(ctx context.Context, m WALManifest, use func(io.Reader) error) error {
	isDamaged, err := w.readArchive(ctx, &m.Stream, *m.Archive, use)
	if isDamaged {
		return w.recordDamage(ctx, &m.Stream, m.Batch, err)
	}
	return err
}

// readArchive passes the stored bytes of an archive to use, and then compares their digest. isDamaged reports that the
// error is that of this comparison.
func (w WALArchive) readArchive(
	ctx context.Context, s *state.WALStream, want state.StoredObject, use func(io.Reader) error,
) (isDamaged bool, _ error) {
	key := w.streamPrefix(s) + want.Name
	in, err := w.repo.store.Open(ctx, key)
	if err != nil {
		return false, w.failed(key+" can't be read", err)
	}
	defer func() { _ = in.Close() }()
	sum := &summing{w: io.Discard, hash: sha256.New()}
	stored := io.TeeReader(&source{r: &wait.Reader{Ctx: ctx, R: in, Report: w.repo.opts.Reads}}, sum)
	useErr := use(stored)
	if _, err := io.Copy(io.Discard, stored); err != nil {
		return false, cmp.Or(ctx.Err(), w.failed(key+" can't be read to its end", err))
	}
	if sum.size != want.Size || sum.hex() != want.SHA256 {
		return true, w.repo.refuse(repoerr.ErrDigest, key+" is damaged: its SHA-256 differs from its manifest's", "",
			restoreAroundDamageRemedy, nil)
	}
	return false, useErr
}
