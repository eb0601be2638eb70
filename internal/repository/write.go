package repository

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"path"
	"sync"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Writer makes one backup. It is a backup once Commit has returned nil, and
// not before; what is given up must be Aborted.
type Writer struct {
	repo *Repository
	id   string

	mu     sync.Mutex
	busy   map[string]bool
	stored []state.StoredObject
	ahead  []state.StoredObject // of stored, what was there before
	later  bool                 // what is put is read back by Continue
	kept   bool                 // the storage keeps what a cut copy left
	locked bool                 // this process had the lock when it began
	done   bool
	// hasUniqueNames reports that no other run can store an object under the same name.
	hasUniqueNames bool
	readBacks      readBacks
}

// Create begins a backup under an ID of NewID. It refuses an ID under which
// something lies already: a backup is never written over, and the leftovers of
// an upload that was cut go by RemoveIncomplete first.
func (r *Repository) Create(ctx context.Context, id string) (*Writer, error) {
	w, there, err := r.writer(ctx, id)
	if there = withoutUnrelatedFiles(r.backupKeyPrefix(id), there); len(there) > 0 {
		return nil, r.occupied(id, there)
	}
	return w, err
}

func (r *Repository) occupied(id string, objects []store.Object) error {
	if hasManifest(r.backupKeyPrefix(id), objects) {
		return r.refuse(repoerr.ErrExists, "backup "+id+" exists already", "A backup is never overwritten",
			"plan again: nothing more needs to be done for this one", nil)
	}
	return r.refuse(repoerr.ErrIncomplete, "there are leftovers of an interrupted upload under "+id,
		"They are not a backup, and must not become part of one",
		"run requeen apply again: it removes them and repeats the upload", nil)
}

// Put stores an archive, name such as "swarm.tar": compressed, encrypted where
// the repository has recipients, made durable and read back. progress, which
// may be nil, is told how many bytes of src were taken so far. When Put fails
// nothing of the object is left, and it may be called again.
func (w *Writer) Put(ctx context.Context, name string, src io.Reader, progress func(int64)) (state.StoredObject, error) {
	return w.add(ctx, name, false, src, progress)
}

// add is Put of an object that is shared, or is not.
func (w *Writer) add(ctx context.Context, name string, shared bool, src io.Reader, progress func(int64)) (state.StoredObject, error) {
	if err := w.reserve(name); err != nil {
		return state.StoredObject{}, err
	}
	object, err := w.put(ctx, name, shared, src, progress)
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.busy, name)
	if err != nil {
		return state.StoredObject{}, repoerr.Failed(w.repo.url, "storing "+name+" of backup "+w.id+" failed",
			"The backup does not exist; the partly written object is removed",
			"check the source's host and the repository, then run the command again", err)
	}
	w.stored = append(w.stored, object)
	return object, nil
}

func (w *Writer) reserve(name string) error {
	if err := layout.CheckObjectName(name); err != nil {
		return w.repo.refuse(repoerr.ErrManifest, "this object can't be part of a backup", "", "rename the volume or directory block", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.busy[name]
	for _, o := range w.stored {
		taken = taken || layout.NameWithoutSuffixes(o.Name) == name
	}
	if taken || w.done {
		return w.repo.refuse(repoerr.ErrExists, name+" of backup "+w.id+" was stored already", "", "give each archive a name of its own", nil)
	}
	w.busy[name] = true
	return nil
}

func (w *Writer) put(ctx context.Context, name string, shared bool, src io.Reader, progress func(int64)) (state.StoredObject, error) {
	r := w.repo
	stored := state.StoredObject{Name: layout.StoredFileName(name, r.opts.Plaintext), Shared: shared}
	key := r.objectKey(w.id, stored)
	out, err := r.store.Create(store.WithSizeEstimate(ctx, r.estimateOf(stored.Name)), key)
	if err != nil {
		return stored, err
	}
	sum := &summing{w: out, hash: sha256.New()}
	if err := r.seal(sum, &wait.Reader{Ctx: ctx, R: src, Report: progress}); err != nil {
		out.Cancel()
		return stored, err
	}
	if err := w.overtaken(ctx); err != nil {
		out.Cancel()
		return stored, err
	}
	if err := out.Commit(); err != nil {
		_ = w.drop(ctx, key) // what stays without a manifest is no backup
		return stored, err
	}
	stored.Size, stored.SHA256 = sum.size, sum.hex()
	if w.later {
		return stored, nil
	}
	if err := w.readBack(ctx, stored); err != nil {
		_ = w.drop(ctx, key)
		return stored, err
	}
	return stored, nil
}

// overtaken is an error where another run has taken the lock over, or has finished the same backup: this
// machine may have slept while it stored. What it writes then would take the place of the other's.
func (w *Writer) overtaken(ctx context.Context) error {
	if w.locked && w.hasUniqueNames {
		return w.lostLock(ctx, w.repo.Lock().RecentlyLockedBy)
	}
	if w.locked { // no other run has written while this one has the lock
		return w.lostLock(ctx, w.repo.Lock().LockedBy)
	}
	prefix := w.repo.backupKeyPrefix(w.id)
	there, err := store.Uncached(w.repo.store).List(ctx, prefix)
	if err == nil && hasManifest(prefix, there) {
		err = lock.ErrBeaten
	}
	return err
}

// lostLock is an error where this process had the lock when it began, and has it no more.
func (w *Writer) lostLock(ctx context.Context, lockedBy func(context.Context) (anybody, us bool, err error)) error {
	if !w.locked {
		return nil
	}
	_, us, err := lockedBy(ctx)
	if err == nil && !us {
		err = lock.ErrBeaten
	}
	return err
}

// drop removes an object that must not stay, also when ctx has ended. Beside a manifest it stays: another
// run has finished the same backup.
func (w *Writer) drop(ctx context.Context, key string) error {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	if over, err := w.takenOver(ctx); err != nil || over {
		return errors.Join(err, lock.ErrBeaten)
	}
	if prefix := w.repo.backupKeyPrefix(w.id); key != prefix+layout.ManifestName {
		there, err := w.repo.store.List(ctx, prefix)
		if err != nil || hasManifest(prefix, there) {
			return errors.Join(err, lock.ErrBeaten)
		}
	}
	return w.repo.store.Remove(ctx, key)
}

// takenOver tells whether what lies under the ID may be another run's: one has the lock, or has had it
// meanwhile, and may have finished the same copy. Where that can't be seen nothing is to be removed.
func (w *Writer) takenOver(ctx context.Context) (bool, error) {
	store.Forget(w.repo.store, w.repo.clusterKeyPrefix())
	anybody, us, err := w.repo.Lock().LockedBy(ctx)
	return !us && (anybody || w.locked), err
}

// Abort removes what was put. Nothing happens after a Commit that succeeded.
func (w *Writer) Abort(ctx context.Context) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done {
		return nil
	}
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	if over, err := w.takenOver(ctx); err != nil {
		return w.repo.notRemoved(w.id, err)
	} else if over {
		return nil
	}
	if len(w.ahead) > 0 {
		there, err := w.repo.store.List(ctx, w.repo.backupKeyPrefix(w.id))
		if err == nil {
			err = w.removeOthers(ctx, there)
		}
		w.stored = w.ahead
		return err
	}
	if err := w.repo.RemoveIncomplete(ctx, w.id); err != nil {
		return err
	}
	stored := w.stored
	w.stored = nil
	return w.repo.removeUnusedSharedObjects(ctx, stored, w.repo.store.Remove)
}

// summing hashes and counts what passes to a writer.
type summing struct {
	w    io.Writer
	hash hash.Hash
	size int64
}

func (s *summing) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	s.hash.Write(p[:n])
	s.size += int64(n)
	return n, err
}

func (s *summing) hex() string { return hex.EncodeToString(s.hash.Sum(nil)) }

// checkStored reads an object's stored bytes and compares them.
func (r *Repository) checkStored(ctx context.Context, id string, want state.StoredObject) error {
	return r.copyStored(ctx, io.Discard, id, want)
}

// copyStored is checkStored, and also writes the bytes to dst.
func (r *Repository) copyStored(ctx context.Context, dst io.Writer, id string, want state.StoredObject) error {
	in, err := store.Uncached(r.store).Open(ctx, r.objectKey(id, want))
	if err != nil {
		return err
	}
	defer in.Close()
	sum := &summing{w: dst, hash: sha256.New()}
	if _, err := io.Copy(sum, &wait.Reader{Ctx: ctx, R: in, Report: r.opts.Reads}); err != nil {
		return err
	}
	return r.compare(id, want, sum.size, sum.hex())
}

func (r *Repository) compare(id string, want state.StoredObject, size int64, digest string) error {
	if size == want.Size && digest == want.SHA256 {
		return nil
	}
	return r.refuse(repoerr.ErrDigest, fmt.Sprintf("%s of backup %s is damaged: %d bytes with SHA-256 %s were read, %d bytes with %s were written",
		want.Name, id, size, digest, want.Size, want.SHA256),
		"A cluster restored from it could be silently corrupted",
		"use another backup or another copy, and check the disk and memory of the repository's machine", nil)
}

// sameBytes reads a small object back.
func (r *Repository) sameBytes(ctx context.Context, key string, want []byte) error {
	got, err := store.ReadAll(ctx, store.Uncached(r.store), key, int64(len(want)))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return r.refuse(repoerr.ErrDigest, "the manifest that was read back differs from what was written",
			"The repository's storage can't be trusted", "check the disk and memory of the repository's machine", nil)
	}
	return nil
}

// seal writes the stored form of src to dst: zstd, then age where there are recipients.
func (r *Repository) seal(dst io.Writer, src io.Reader) error {
	if r.opts.Plaintext {
		return archive.Compress(dst, src, r.compressors)
	}
	out, err := r.recipients.Encrypt(dst)
	if err == nil {
		err = archive.Compress(out, src, r.compressors)
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// TryStore finds out whether anything can be stored, and leaves nothing behind: a disk may be
// full or read-only, and credentials may be good for reading alone.
func (r *Repository) TryStore(ctx context.Context) error {
	var err error
	if files, ok := store.As[store.FileSystemStore](r.store); ok {
		err = files.CheckWritable(ctx, r.cluster)
	} else if err = r.addNote(ctx, store.ProbeObjectKey(r.cluster), []byte(rand.Text())); err == nil {
		store.RemoveProbeObject(ctx, r.store, r.cluster)
	}
	if err == nil || errors.Is(err, fs.ErrExist) {
		return ctx.Err()
	}
	return repoerr.Failed(r.url, "it can't be written to",
		"Existing backups can be restored, but no new one can be made", "check write access to the repository", err)
}

// estimateOf estimates an archive that is still to be read: as its source is measured, and at least half
// as large again as the last one of its name.
func (r *Repository) estimateOf(name string) store.SizeEstimator {
	return func(ctx context.Context) int64 {
		var last int64
		objects, _ := r.store.List(ctx, r.clusterKeyPrefix()) // the upload reports a storage that fails
		for _, o := range objects {                           // IDs sort by time
			if path.Base(o.Key) == name {
				last = o.Size
			}
		}
		if r.opts.Measure == nil {
			return last + last/2
		}
		return max(last+last/2, r.opts.Measure(ctx, last == 0))
	}
}
