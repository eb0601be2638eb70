package repository

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

const (
	// maxWindow is what zstd -d accepts without being asked to.
	maxWindow = 128 << 20
	// checkFirst is up to what size an object that does not open is read
	// whole, to tell damage from a wrong identity.
	checkFirst = 64 << 20
)

// OpenObject gives an archive of a backup as plain tar bytes: name is
// "swarm.tar" or the stored name. The stored bytes' digest is compared when
// they end, and a difference is ErrDigest in place of io.EOF: what was read
// must not be used before io.EOF was seen.
func (r *Repository) OpenObject(ctx context.Context, id, name string) (io.ReadCloser, error) {
	b, object, err := r.object(ctx, id, name)
	if err != nil {
		return nil, err
	}
	return r.openObject(ctx, id, object, b.PlainStored, b.Recipients)
}

// OpenSource is OpenObject of the archive of one of a backup's sources.
func (r *Repository) OpenSource(ctx context.Context, id string, d state.BackupData) (io.ReadCloser, error) {
	if d.Inside != nil {
		return r.openInnerSource(ctx, id, d), nil
	}
	b, object, err := r.object(ctx, id, d.Object)
	if err != nil {
		return nil, err
	}
	object.Snapshot = object.Snapshot.Of(d)
	in, err := r.openObject(ctx, id, object, b.PlainStored, b.Recipients)
	if err != nil || !object.InRestic() {
		return in, err
	}
	return &resumingReader{ReadCloser: in, reopen: func(failure error) (io.ReadCloser, error) {
		s, err := r.salvageWithoutLoss(ctx, failure, id, d, restic.SalvageScope{})
		if err != nil {
			return nil, err
		}
		return s.OpenAsTar(ctx), nil
	}}, nil
}

// OpenOwn is OpenObject of the object's own bytes. Where restic holds its data, these are the password.
func (r *Repository) OpenOwn(ctx context.Context, id, name string) (io.ReadCloser, error) {
	b, object, err := r.object(ctx, id, name)
	if err != nil {
		return nil, err
	}
	return r.openArchiveCached(ctx, id, object, b.PlainStored, b.Recipients)
}

// object returns a backup that can be trusted, and one of its objects.
func (r *Repository) object(ctx context.Context, id, name string) (state.Backup, state.StoredObject, error) {
	b, err := r.getTrusted(ctx, id)
	object, ok := find(b, name)
	if err == nil && !ok {
		err = r.refuse(repoerr.ErrNotFound, "backup "+id+" has no "+layout.NameWithoutSuffixes(name), "",
			"requeen backup show "+id+" lists its contents", nil)
	}
	return b, object, err
}

// OpenAhead is OpenObject of what PutAhead has stored of a backup that is still to be made.
func (r *Repository) OpenAhead(ctx context.Context, id string, object state.StoredObject) (io.ReadCloser, error) {
	return r.openObject(ctx, id, object, r.opts.Plaintext, r.opts.Recipients)
}

func (r *Repository) openObject(ctx context.Context, id string, object state.StoredObject, plain bool, recipients []string) (io.ReadCloser, error) {
	if object.InRestic() {
		return r.openSnapshotAsTar(ctx, id, object, plain, recipients)
	}
	return r.openArchiveCached(ctx, id, object, plain, recipients)
}

// decodeArchive is openArchiveCached without the Cache.
func (r *Repository) decodeArchive(ctx context.Context, id string, object state.StoredObject, plain bool, recipients []string) (_ io.ReadCloser, err error) {
	var ids *encryption.Identities
	if !plain {
		if ids, err = encryption.LoadIdentities(r.identity); err != nil {
			return nil, err
		}
	}
	in, err := r.openStored(ctx, id, object)
	if err != nil {
		return nil, err
	}
	out := &objectReader{repo: r, id: id, want: object, recipients: recipients, in: in, sum: &summing{w: io.Discard, hash: sha256.New()}}
	out.recordIfDamage = func(err error) error { return r.recordArchiveDamage(ctx, id, object, err) }
	out.raw = io.TeeReader(&source{r: &wait.Reader{Ctx: ctx, R: in, Report: r.opts.Reads}}, out.sum)
	if err := out.open(ids); err != nil {
		_ = out.Close()
		return nil, err
	}
	return out, nil
}

func find(b state.Backup, name string) (state.StoredObject, bool) {
	for _, o := range b.Stored {
		if o.Name == name || layout.NameWithoutSuffixes(o.Name) == name {
			return o, true
		}
	}
	return state.StoredObject{}, false
}

func (r *Repository) openStored(ctx context.Context, id string, o state.StoredObject) (io.ReadCloser, error) {
	if content := r.readBacksByKey[r.objectKey(id, o)]; content != nil {
		return io.NopCloser(bytes.NewReader(content)), nil
	}
	in, err := r.store.Open(ctx, r.objectKey(id, o))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, r.refuse(repoerr.ErrDigest, o.Name+" of backup "+id+" is missing", "The backup can't be restored", "use another backup; find out what changed the repository", nil)
	}
	if err != nil {
		return nil, repoerr.Failed(r.url, o.Name+" of backup "+id+" can't be opened", "The backup can't be read",
			"check read access to the repository", err)
	}
	return in, nil
}

// objectReader decrypts and decompresses, and sums what it reads on the way.
type objectReader struct {
	repo       *Repository
	id         string
	want       state.StoredObject
	recipients []string // whose identities open it
	in         io.Closer
	raw        io.Reader // stored bytes, summed
	sum        *summing
	decrypted  io.Reader // nil for an object in clear
	zstd       io.ReadCloser
	end        error // what every further Read gives
	// recordIfDamage returns its argument.
	recordIfDamage func(error) error
}

// source remembers why stored bytes could not be read: that is no fault of theirs, whatever
// the decoders say of what they got.
type source struct {
	r   io.Reader
	err error
}

func (s *source) Read(p []byte) (int, error) {
	if s.err != nil {
		return 0, s.err
	}
	n, err := s.r.Read(p)
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

func (o *objectReader) open(ids *encryption.Identities) error {
	plain := o.raw
	if ids != nil {
		var err error
		if plain, err = ids.Decrypt(o.raw); err != nil {
			return o.notOpened(ids, err)
		}
		o.decrypted = plain
	}
	z, err := archive.Decompress(plain, maxWindow)
	if err != nil {
		return o.damaged(err)
	}
	o.zstd = z
	return nil
}

// StayCompressed makes Read return zstd's frames, and returns about their size. It is called before the first Read.
// An object in clear refuses with 0: only the decoder finds its damage before the end.
func (o *objectReader) StayCompressed() int64 {
	if o.decrypted == nil {
		return 0
	}
	_ = o.zstd.Close()
	o.zstd = io.NopCloser(o.decrypted)
	return o.want.Size
}

// notOpened tells a wrong identity from a damaged header, which looks alike.
func (o *objectReader) notOpened(ids *encryption.Identities, err error) error {
	err = ids.ExplainDecryptError(err, o.recipients)
	if !errors.Is(err, repoerr.ErrWrongIdentity) || o.want.Size <= checkFirst {
		if damage := o.drain(); damage != nil {
			return damage
		}
	}
	return err
}

func (o *objectReader) Read(p []byte) (int, error) {
	if o.end != nil {
		return 0, o.end
	}
	n, err := o.zstd.Read(p)
	switch {
	case err == nil:
		return n, nil
	case err == io.EOF:
		o.end = io.EOF
		if damage := o.drain(); damage != nil {
			o.end = damage
		}
	default:
		o.end = o.damaged(err)
	}
	return n, o.end
}

// drain reads the rest of the stored bytes and compares their digest.
func (o *objectReader) drain() error {
	if _, err := io.Copy(io.Discard, o.raw); err != nil {
		return o.unread(err)
	}
	return o.recordIfDamage(o.repo.compare(o.id, o.want, o.sum.size, o.sum.hex()))
}

// damaged explains a stream that does not decode: by its digest where that
// differs, else it was written like that.
func (o *objectReader) damaged(err error) error {
	if damage := o.drain(); damage != nil {
		return damage
	}
	return &repoerr.Error{
		Kind: repoerr.ErrDigest, Code: diag.BackupDamaged, URL: o.repo.url, Cause: err,
		What:   o.want.Name + " of backup " + o.id + " can't be decoded",
		Why:    "Its checksum is correct, so it was damaged before it was stored",
		Remedy: "use another backup, and report this as a bug",
	}
}

func (o *objectReader) unread(err error) error {
	return repoerr.Failed(o.repo.url, o.want.Name+" of backup "+o.id+" can't be read to its end",
		"The backup can't be used until this file is readable", "check read access to the repository", err)
}

func (o *objectReader) Close() error {
	if o.zstd != nil {
		_ = o.zstd.Close()
	}
	if o.end == nil {
		o.end = fs.ErrClosed
	}
	return o.in.Close()
}

// VerifyObjects reads all stored bytes of a backup and compares their digests.
// It needs no identity, and names everything that is damaged. The data in restic are for VerifySnapshots.
func (r *Repository) VerifyObjects(ctx context.Context, id string) error {
	return r.VerifyWanted(ctx, id, func(string) bool { return true })
}

// VerifyWanted is VerifyObjects of those objects that are wanted, by their names.
func (r *Repository) VerifyWanted(ctx context.Context, id string, wanted func(object string) bool) error {
	b, err := r.getTrusted(ctx, id)
	if err != nil {
		return err
	}
	var faults []error
	objects := lists.Filter(b.Stored, func(o state.StoredObject) bool { return wanted(o.Name) })
	isDone := parallel.Map(objects, store.MaxConcurrentRequests, func(o state.StoredObject) bool { return r.isSmallAndIntact(ctx, id, o) })
	for i, o := range objects {
		if isDone[i] {
			continue
		}
		err := r.recordArchiveDamage(ctx, id, o, r.checkStored(ctx, id, o))
		if errors.Is(err, fs.ErrNotExist) {
			_, err = r.openStored(ctx, id, o)
		}
		if err == nil {
			err = r.verifyResticKeyAndSnapshotFile(ctx, id, o)
		}
		if err = r.verifySalvageable(ctx, b, o, err); err != nil {
			faults = append(faults, repoerr.Failed(r.url, o.Name+" of backup "+id+" can't be read",
				"The backup can't be used until this file is readable", "check read access to the repository", err))
		}
	}
	return errors.Join(faults...)
}

// maxQuicklyVerifiedBytes is the size of the largest object that is verified beside others, without a report of progress.
const maxQuicklyVerifiedBytes = 1 << 20

// isSmallAndIntact verifies a small object, and records nothing. A failure is left for a second look.
func (r *Repository) isSmallAndIntact(ctx context.Context, id string, o state.StoredObject) bool {
	quiet := *r
	quiet.opts.Reads = nil
	verifyInRestic := func() error {
		if !o.InRestic() {
			return nil
		}
		return r.resticRepository(o.Snapshot.Repository, "").VerifyKeyAndSnapshotFile(ctx, o.Snapshot.ID)
	}
	verifyOwn := func() error { return quiet.checkStored(ctx, id, o) }
	return o.Size <= maxQuicklyVerifiedBytes && cmp.Or(parallel.Do(verifyOwn, verifyInRestic)...) == nil
}
