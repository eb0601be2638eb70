package repository

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// CopyProgress is how far a copy has come.
type CopyProgress struct {
	Object string // that is being copied, by its stored name
	Bytes  int64  // of it so far: stored bytes, or where it is encrypted anew, clear ones
	Total  int64  // stored bytes of it
}

// Copy stores another repository's backup in this one, under the same ID, and reads
// it once. Where the recipients are the same, or this one names none, the very
// objects and the very manifest are stored; else each object is opened with from's
// identity and encrypted anew. Every digest is compared on the way, and the manifest
// is written last: a copy that is cut is no backup, and is made anew by calling Copy
// again. Of a backup that is there already and whole nothing is written.
//
// What no key vouches for is never signed: where this repository declares verify
// keys, the manifest's signature has to hold for from's or for this one's.
func (r *Repository) Copy(ctx context.Context, from *Repository, id string, progress func(CopyProgress)) (state.Backup, error) {
	b, raw, err := r.toCopy(ctx, from, id)
	if err != nil {
		return b, err
	}
	if there, err := r.GetBackup(ctx, id); err == nil {
		if there, err = r.copied(b, there); err != nil {
			return there, err
		}
		return r.pinnedAs(ctx, b.Pinned, there)
	} else if !errors.Is(err, repoerr.ErrNotFound) {
		return state.Backup{}, err
	}
	w, err := r.copier(ctx, id)
	if err != nil {
		return state.Backup{}, err
	}
	if progress == nil {
		progress = func(CopyProgress) {}
	}
	switch err = r.copySnapshots(ctx, from, b, progress); {
	case err != nil:
	case r.takesAsIs(b):
		err = w.copyAsIs(ctx, from, b, raw, progress)
	default:
		err = w.copyAnew(ctx, from, b, progress)
	}
	if err != nil {
		return state.Backup{}, errors.Join(err, w.Abort(context.WithoutCancel(ctx)))
	}
	there, err := r.GetBackup(ctx, id)
	if err != nil {
		return there, err
	}
	return r.pinnedAs(ctx, b.Pinned, there)
}

// toCopy is the backup that is to be copied, and its manifest's bytes, where it is
// whole and this repository would count it.
func (r *Repository) toCopy(ctx context.Context, from *Repository, id string) (state.Backup, []byte, error) {
	b, err := from.getTrusted(ctx, id)
	if err != nil {
		return b, nil, err
	}
	if b.Problem != nil {
		return b, nil, from.refuse(repoerr.ErrDigest, "backup "+id+" is damaged: "+b.Problem.Text,
			"A copy would be damaged too", "copy another backup", nil)
	}
	if b.Cluster != r.cluster {
		return b, nil, r.refuse(repoerr.ErrManifest, fmt.Sprintf("backup %s belongs to cluster %q", id, b.Cluster),
			fmt.Sprintf("This location is for cluster %q", r.cluster), "report this as a bug", nil)
	}
	raw, err := store.ReadAll(ctx, from.store, from.backupFileKey(id, layout.ManifestName), manifestLimit)
	if err != nil {
		return b, nil, repoerr.Failed(from.url, "the manifest of backup "+id+" can't be read", "It can't be copied",
			"check read access to the repository", err)
	}
	if raw, err = withChecks(raw, checksOfCopy(b.Checked)); err != nil {
		return b, nil, err
	}
	pin := b.Pinned
	b, err = r.vouched(from, b, raw)
	b.Pinned = pin
	return b, raw, err
}

// checksOfCopy is what of the checks of a backup holds for its copies, too: what a drill found, but not
// what was proved of the objects where they lie.
func checksOfCopy(c *state.Checks) *state.Checks {
	if c == nil || c.Drill == nil || c.Drill.Damaged {
		return nil
	}
	return &state.Checks{Boot: c.Boot, Drill: c.Drill}
}

// withChecks is a manifest with other checks. One that this program would write otherwise stays as it is.
func withChecks(raw []byte, checks *state.Checks) ([]byte, error) {
	var m state.Backup
	if err := jsonlimit.Unmarshal(raw, &m); err != nil {
		return nil, err
	}
	if same, err := encodeManifest(m); err != nil || !bytes.Equal(same, raw) {
		return raw, err
	}
	m.Checked = checks
	return encodeManifest(m)
}

// vouched refuses a backup that nobody's key vouches for where this repository asks
// for a signature: signing it here would make anybody's swarm this cluster's. What it
// gives was read out of the very bytes that are signed: nothing else is signed anew.
func (r *Repository) vouched(from *Repository, b state.Backup, raw []byte) (state.Backup, error) {
	keys := from
	if len(from.verify) == 0 {
		keys = r
	}
	signed, forged, err := keys.decodeManifest(raw)
	if err == nil && forged == "" {
		err = checkManifest(signed, b.ID, r.cluster)
	}
	if err != nil || forged == "" {
		return signed, err
	}
	if keys == from { // it is another one than a moment ago
		signed.Problem = notSigned(forged)
		return b, from.trusted(signed)
	}
	return b, &repoerr.Error{Kind: repoerr.ErrSignature, Code: diag.BackupNotSigned, URL: from.url,
		What: fmt.Sprintf("backup %s can't be copied into repository %q: %s", b.ID, r.name, forged),
		Why:  "That repository has a verify_key, and requeen never signs a backup whose signature it has not verified",
		Remedy: "if the backup was signed, set verify_key in the source repository; " +
			"otherwise make a new backup in the target repository"}
}

// takesAsIs tells whether the stored objects of a backup serve here as they are.
func (r *Repository) takesAsIs(b state.Backup) bool {
	switch {
	case r.isReadOnly():
		return true
	case b.PlainStored || r.opts.Plaintext:
		return b.PlainStored && r.opts.Plaintext
	}
	return recipients.HaveSameKeys(b.Recipients, r.recipients.Texts)
}

// copied judges what is there under the ID already.
func (r *Repository) copied(b, there state.Backup) (state.Backup, error) {
	if err := r.trusted(there); err != nil {
		return there, err
	}
	switch {
	case there.Problem != nil:
		return there, r.refuse(repoerr.ErrExists,
			"backup "+b.ID+" already exists, and is damaged: "+there.Problem.Text,
			"Nothing is overwritten, because the remaining files may be useful",
			"move its directory away by hand, then copy it again", nil)
	case !there.SameAs(&b):
		return there, r.refuse(repoerr.ErrExists, "another backup already has the ID "+b.ID, "Nothing is overwritten",
			"find out what changed the repository", nil)
	}
	return there, nil
}

// copier begins a copy, also in a repository of which no recipients are known. What a
// cut copy left goes first; where its storage keeps it, it is used as far as it is whole.
func (r *Repository) copier(ctx context.Context, id string) (*Writer, error) {
	err := r.RemoveIncomplete(ctx, id)
	if err != nil && !errors.Is(err, repoerr.ErrRetained) {
		return nil, err
	}
	_, locked, _ := r.Lock().LockedBy(ctx)
	return &Writer{repo: r, id: id, busy: map[string]bool{}, kept: err != nil, locked: locked}, nil
}

// copyAsIs stores the very bytes.
func (w *Writer) copyAsIs(ctx context.Context, from *Repository, b state.Backup, raw []byte, progress func(CopyProgress)) error {
	data, err := w.manifestAsIs(b, raw)
	if err != nil {
		return err
	}
	for _, o := range b.Stored {
		if err := w.putAsIs(ctx, from, w.id, o, progress); err != nil {
			return repoerr.Failed(w.repo.url, "copying "+o.Name+" of backup "+w.id+" failed",
				"The copy does not exist; the original backup is unchanged",
				"check access to both repositories, then run the command again", err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.commit(ctx, data); err != nil {
		return repoerr.Failed(w.repo.url, "writing the manifest of backup "+w.id+" failed", "The copy does not exist",
			"check write access to the repository, then run the command again", err)
	}
	w.done = true
	return nil
}

// manifestAsIs is the manifest that is stored: as it was signed, or where its key is
// none of this repository's, signed by this one's.
func (w *Writer) manifestAsIs(b state.Backup, raw []byte) ([]byte, error) {
	if len(w.repo.verify) == 0 {
		return raw, nil
	}
	if _, forged, err := w.repo.decodeManifest(raw); err != nil || forged == "" {
		return raw, err
	}
	key, err := w.repo.opts.signer()
	if err != nil {
		return nil, err
	}
	b.Checked, b.Problem, b.Opening = checksOfCopy(b.Checked), nil, nil
	return sign(b, key)
}

func (w *Writer) putAsIs(ctx context.Context, from *Repository, id string, o state.StoredObject, progress func(CopyProgress)) error {
	there := w.kept && !o.Shared && w.repo.checkStored(ctx, w.id, o) == nil
	if o.Shared {
		var err error
		if there, err = w.repo.hasIntactSharedObject(ctx, w.id, o); err != nil {
			return err
		}
	}
	if there {
		w.include(o)
		return nil
	}
	in, err := from.openStored(ctx, id, o)
	if err != nil {
		return err
	}
	defer in.Close()
	key := w.repo.objectKey(w.id, o)
	out, err := w.repo.store.Create(store.WithExactSize(ctx, o.Size), key)
	if err != nil {
		return err
	}
	sum := &summing{w: out, hash: sha256.New()}
	tell := func(n int64) { progress(CopyProgress{Object: o.Name, Bytes: n, Total: o.Size}) }
	_, err = io.Copy(sum, &wait.Reader{Ctx: ctx, R: in, Report: tell})
	if err == nil {
		err = from.compare(id, o, sum.size, sum.hex())
	}
	if err != nil {
		out.Cancel()
		return err
	}
	if err = out.Commit(); err == nil {
		err = w.repo.checkStored(ctx, w.id, o)
	}
	if err != nil {
		if !o.Shared { // other backups may name it
			_ = w.drop(ctx, key)
		}
		return err
	}
	w.include(o)
	return nil
}

// include makes an object that is there a part of the backup.
func (w *Writer) include(o state.StoredObject) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stored = append(w.stored, o)
}

// copyAnew opens every object and stores it as this repository's own are.
func (w *Writer) copyAnew(ctx context.Context, from *Repository, b state.Backup, progress func(CopyProgress)) error {
	if _, err := w.repo.opts.signer(); err != nil {
		return err
	}
	if w.repo.opts.Plaintext && b.KeyEscrowed() {
		return w.repo.refuse(repoerr.ErrRecipients,
			"backup "+w.id+" includes the unlock key, and this repository is not encrypted",
			"Anyone who can read the repository could decrypt the backup with that key",
			"copy it into a repository with recipients", nil)
	}
	b.Data = slices.Clone(b.Data)
	for _, o := range b.Stored {
		if at := slices.IndexFunc(b.Data, func(d state.BackupData) bool { return d.Object == o.Name }); o.Shared && at >= 0 {
			if err := w.copyImage(ctx, from, o, &b.Data[at], progress); err != nil {
				return err
			}
			continue
		}
		stored, err := w.putAnew(ctx, from, o, layout.NameWithoutSuffixes(o.Name), progress)
		if err != nil {
			return err
		}
		w.setObjectSnapshot(stored.Name, o.Snapshot)
		for i := range b.Data {
			if b.Data[i].Object == o.Name {
				b.Data[i].Object = stored.Name // one that is encrypted is called otherwise
			}
		}
	}
	b.Checked, b.OpenedAt, b.Opening, b.Stored = checksOfCopy(b.Checked), time.Time{}, nil, nil
	return w.Commit(ctx, b)
}

// copyImage encrypts an image anew unless this repository has it, and notes in d where it is.
func (w *Writer) copyImage(ctx context.Context, from *Repository, o state.StoredObject, d *state.BackupData, progress func(CopyProgress)) error {
	stored, found, err := w.repo.ReuseIntactSharedImage(ctx, d)
	if found {
		w.include(stored)
	} else if err == nil {
		stored, err = w.putAnew(ctx, from, o, newSharedImageName(w.id, d.Name), progress)
		d.Object = stored.Name
	}
	return err
}

func (w *Writer) putAnew(ctx context.Context, from *Repository, o state.StoredObject, name string, progress func(CopyProgress)) (state.StoredObject, error) {
	in, err := from.OpenOwn(ctx, w.id, o.Name)
	if err != nil {
		return state.StoredObject{}, err
	}
	defer in.Close()
	return w.add(store.WithExactSize(ctx, o.Size), name, o.Shared, in, func(n int64) { progress(CopyProgress{Object: o.Name, Bytes: n, Total: o.Size}) })
}
