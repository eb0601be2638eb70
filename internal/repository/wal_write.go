package repository

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// PutArchive stores the tar archive of a batch, makes it durable and reads it back. The batch exists only after Commit.
func (w WALArchive) PutArchive(
	ctx context.Context, s *state.WALStream, b state.WALBatch, archive io.Reader,
) (state.StoredObject, error) {
	if _, err := w.repo.opts.signer(); err != nil {
		return state.StoredObject{}, err
	}
	// Two runs may store the same batch, and each encrypts it differently.
	name := layout.StoredFileName(batchName(b)+"."+strings.ToLower(rand.Text()[:8])+".tar", w.repo.opts.Plaintext)
	return w.writeArchive(ctx, s, name, func(out io.Writer) error {
		return w.repo.seal(out, &wait.Reader{Ctx: ctx, R: archive})
	})
}

func (w WALArchive) writeArchive(
	ctx context.Context, s *state.WALStream, name string, write func(io.Writer) error,
) (state.StoredObject, error) {
	const what = "the WAL can't be stored"
	key := w.streamPrefix(s) + name
	out, err := w.repo.store.Create(ctx, key)
	if err != nil {
		return state.StoredObject{}, w.failed(what, err)
	}
	sum := &summing{w: out, hash: sha256.New()}
	if err := write(sum); err != nil {
		out.Cancel()
		return state.StoredObject{}, w.failed(what, err)
	}
	stored := state.StoredObject{Name: name, Size: sum.size, SHA256: sum.hex()}
	if err := out.Commit(); err != nil {
		return stored, w.failed(what, err)
	}
	if err := w.repo.store.SyncDirectory(ctx, w.streamPrefix(s)); err != nil {
		return stored, w.failed(what, err)
	}
	_, err = w.readArchive(ctx, s, stored, func(io.Reader) error { return nil })
	return stored, err
}

// Commit signs a batch's manifest and stores it durably.
func (w WALArchive) Commit(ctx context.Context, m WALManifest) error {
	m.FormatVersion, m.Cluster, m.Recipients = walFormatVersion, w.repo.cluster, w.repo.recipients.Texts
	data, err := w.encodeManifest(m)
	if err != nil {
		return err
	}
	return w.writeManifest(ctx, m, data)
}

func (w WALArchive) encodeManifest(m WALManifest) ([]byte, error) {
	key, err := w.repo.opts.signer()
	if err != nil {
		return nil, err
	}
	m.Stream.Batches, m.Signature = nil, nil
	data, err := json.MarshalIndent(m, "", "  ")
	if err != nil || key == nil {
		return data, err
	}
	if m.Signature, err = encryption.Sign(data, key); err != nil {
		return nil, err
	}
	return json.MarshalIndent(m, "", "  ")
}

func (w WALArchive) writeManifest(ctx context.Context, m WALManifest, data []byte) error {
	key := w.manifestKey(&m.Stream, m.Batch)
	err := store.WriteAll(ctx, w.repo.store, key, data)
	for dir := path.Dir(key); err == nil && dir != "."; dir = path.Dir(dir) {
		err = w.repo.store.SyncDirectory(ctx, dir+"/")
	}
	if err == nil {
		err = w.repo.sameBytes(ctx, key, data)
	}
	if err != nil {
		return w.failed("the WAL can't be stored", err)
	}
	return nil
}

// RemoveIdleBatches removes the batches without segments that a stream had before the given one, which covers their
// times. A storage that refuses only keeps some more small files.
func (w WALArchive) RemoveIdleBatches(ctx context.Context, s *state.WALStream, latest state.WALBatch) {
	for _, b := range s.Batches {
		isSuperseded := !b.HasSegments() && b.End <= latest.End && b.Until.Before(latest.Until)
		if isSuperseded && w.repo.store.Remove(ctx, w.manifestKey(s, b)) != nil {
			return
		}
	}
}

// abandonedStreamAge is the age from which a stream without any batch counts as the remains of a killed run.
const abandonedStreamAge = 24 * time.Hour

// RemoveExpired deletes the files of a database's batches that end at or before the position that endByStream has for
// their stream, oldest first, and the remains of killed runs. isRetained reports that the storage has refused.
func (w WALArchive) RemoveExpired(
	ctx context.Context, database string, endByStream map[string]state.LSN,
) (removedBytes int64, isRetained bool, _ error) {
	byStream, err := w.objectsByStream(ctx, database, store.ListObjects)
	if err != nil {
		return 0, false, w.failed("its stored WAL can't be listed", err)
	}
	isManifest := func(o store.Object) bool { return strings.HasSuffix(o.Key, walManifestSuffix) }
	for dir, objects := range byStream {
		begun, _ := layout.ParseBackupIDTime(path.Base(dir))
		isAbandoned := !slices.ContainsFunc(objects, isManifest) && w.repo.clock.Now().Sub(begun) > abandonedStreamAge
		for _, o := range objects {
			b, _, isBatch := parseBatchName(path.Base(o.Key))
			if !isBatch || !isAbandoned && b.End > endByStream[path.Base(dir)] {
				continue
			}
			if err := w.repo.store.Remove(ctx, o.Key); errors.Is(err, store.ErrChangeDeclined) {
				return removedBytes, true, nil
			} else if err != nil {
				return removedBytes, false, w.failed("the expired WAL can't be deleted", err)
			}
			removedBytes += o.Size
		}
		_ = w.repo.store.RemoveEmptyDirectory(ctx, w.prefix()+dir+"/") // most streams still have batches
	}
	return removedBytes, false, nil
}
