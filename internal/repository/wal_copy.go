package repository

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// CopyBatch stores another repository's batch in this one, with the same archive. The two must belong to one backup block.
// A *WALDamageError is about the other repository's copy.
func (w WALArchive) CopyBatch(ctx context.Context, from WALArchive, s *state.WALStream, b state.WALBatch) error {
	m, data, err := from.readManifestOrRecordDamage(ctx, s, b)
	if err != nil {
		return err
	}
	return w.copyAsIs(ctx, from, m, data)
}

// ImportBatch is CopyBatch from any repository, by the rules of Repository.Copy: it encrypts the batch again for other
// recipients, and signs only what a verify key has vouched for.
func (w WALArchive) ImportBatch(ctx context.Context, from WALArchive, s *state.WALStream, b state.WALBatch) error {
	m, data, err := from.readManifestOrRecordDamage(ctx, s, b)
	if err != nil {
		return err
	}
	if _, fault := w.decodeManifest(data); fault != "" && len(from.repo.verify) == 0 {
		return &repoerr.Error{Kind: repoerr.ErrSignature, Code: diag.BackupNotSigned, URL: from.repo.url,
			What:   fmt.Sprintf("%s can't be copied into repository %q: %s", from.manifestKey(s, b), w.repo.name, fault),
			Why:    "That repository has a verify_key, and requeen never signs WAL whose signature it has not verified",
			Remedy: "if the WAL was signed, set verify_key in the source repository"}
	}
	if m.Archive == nil || w.repo.takesAsIs(state.Backup{PlainStored: m.isPlaintext(), Recipients: m.Recipients}) {
		return w.copyAsIs(ctx, from, m, data)
	}
	var stored state.StoredObject
	err = from.ReadBatch(ctx, m, func(archive io.Reader) (err error) {
		stored, err = w.PutArchive(ctx, s, b, archive)
		return err
	})
	if err != nil {
		return err
	}
	m.Summary = w.resealedSummary(from, m)
	m.Archive = &stored
	return w.Commit(ctx, m)
}

func (m WALManifest) isPlaintext() bool {
	return strings.HasSuffix(m.Archive.Name, layout.UnencryptedSuffix)
}

// copyAsIs stores a batch's archive unchanged, and its manifest's bytes too if this repository accepts their signature.
func (w WALArchive) copyAsIs(ctx context.Context, from WALArchive, m WALManifest, data []byte) (err error) {
	if _, fault := w.decodeManifest(data); fault != "" { // this repository has other verify keys
		if data, err = w.encodeManifest(m); err != nil {
			return err
		}
	}
	if m.Archive != nil {
		_, err = w.writeArchive(ctx, &m.Stream, m.Archive.Name, func(out io.Writer) error {
			return from.readArchiveOrRecordDamage(ctx, m, func(in io.Reader) error {
				_, err := io.Copy(out, in)
				return err
			})
		})
		if err != nil {
			return err
		}
	}
	return w.writeManifest(ctx, m, data)
}
