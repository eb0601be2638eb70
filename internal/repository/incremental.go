package repository

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// Each node has a restic repository in <cluster>.restic/, named node-<name>.<mark of its password>.<ID>. In place of
// archives a backup has a small object with that password, and the manifest names the snapshot, in which each source
// has a folder. In format 3 each source had such a repository. The manifests are the only record of who needs a snapshot.

// nodeKind is how the names of nodes' restic repositories begin.
const nodeKind = "node"

func isOfNode(o state.StoredObject) bool {
	return strings.HasPrefix(o.Snapshot.Repository, nodeKind+"-")
}

// Folder returns the name of a source's directory in a snapshot.
func Folder(d state.BackupData) string {
	return strings.TrimSuffix(state.DataArchive(d.Kind, d.Name), ".tar")
}

var isFolder = regexp.MustCompile(`^[a-z]+-[A-Za-z0-9._-]+$`).MatchString

const passwordFile = "password"

var resticName = regexp.MustCompile(`^[a-z]+-[A-Za-z0-9._-]+\.[0-9a-f]{8}\.[0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}$`)

func isSnapshot(s state.Snapshot) bool {
	return resticName.MatchString(s.Repository) && restic.IsID(s.ID)
}

func (r *Repository) resticPrefix() string { return r.cluster + layout.ResticSuffix + "/" }

func (r *Repository) restic(name, password string) restic.Repository {
	return restic.Repository{Store: r.store, Prefix: r.resticPrefix() + name + "/", Password: password}
}

// resticStem returns how the names of a node's restic repositories begin.
func resticStem(node string) string {
	return strings.TrimSuffix(state.DataArchive(nodeKind, node), "tar")
}

func mark(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return hex.EncodeToString(sum[:4])
}

// PasswordName returns the name under which a host keeps its node's password. It changes with the recipients:
// an identity that was replaced knows the old password, and must not open new backups.
func (r *Repository) PasswordName(node string) string {
	return resticStem(node) + mark(append([]string{r.cluster}, slices.Sorted(slices.Values(r.recipients.Texts))...)...)
}

// Password returns the password for a host that has none. nodes are its node, and then those that it replaces. It is
// that of their newest backup if the identity opens it, as after a recovery or a move; else a new one. A restic
// repository belongs to the node that wrote to it last, whichever node it is named after.
func (r *Repository) Password(ctx context.Context, nodes ...string) string {
	all, err := r.newestFirst(ctx)
	if err != nil { // the next write reports the storage
		return restic.NewPassword()
	}
	var others []string // the marks of other nodes' passwords
	for b := range all {
		for _, o := range b.Stored {
			if b.Problem != nil || !o.InRestic() || !isOfNode(o) {
				continue
			}
			stem, passwordMark := stemOf(o.Snapshot.Repository)
			if writer := (holder{&b, o}).node(); writer != "" {
				stem = resticStem(writer)
			}
			if !slices.ContainsFunc(nodes, func(node string) bool { return resticStem(node) == stem }) {
				others = append(others, passwordMark)
				continue
			}
			if !slices.Contains(others, passwordMark) && r.takesAsIs(b) && !r.isForeign(ctx, o) {
				if password, err := r.password(ctx, b.ID, o, b.PlainStored, b.Recipients); err == nil {
					return password
				}
			}
			return restic.NewPassword()
		}
	}
	return restic.NewPassword()
}

// newestSnapshot returns the newest good backup with a snapshot that is wanted.
func (r *Repository) newestSnapshot(ctx context.Context, wanted func(holder) bool) (state.Backup, state.StoredObject, bool) {
	if all, err := r.newestFirst(ctx); err == nil { // else the next write reports the storage
		for b := range all {
			at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.InRestic() && wanted(holder{&b, o}) })
			if at >= 0 && b.Problem == nil {
				return b, b.Stored[at], true
			}
		}
	}
	return state.Backup{}, state.StoredObject{}, false
}

// decodePassword decrypts the password that a backup holds in an object.
func (r *Repository) decodePassword(ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string) (string, error) {
	in, err := r.openArchive(ctx, id, o, plain, recipients)
	if err != nil {
		return "", err
	}
	defer func() { _ = in.Close() }()
	content, err := io.ReadAll(io.LimitReader(in, manifestLimit)) // the digest is compared at its end
	if err != nil {
		return "", err
	}
	files, _ := archive.ReadTar(bytes.NewReader(content))
	for _, f := range files {
		if password := strings.TrimSpace(string(f.Data)); f.Name == passwordFile && restic.IsPassword(password) {
			return password, nil
		}
	}
	return "", r.refuse(repoerr.ErrDigest, o.Name+" of backup "+id+" holds no password", "Its data can't be read", "use another backup", nil)
}

// Incremental is the restic repository of one node, opened to add to it.
type Incremental struct {
	// Parent is the node's snapshot in its newest backup, or "". restic reads only files that differ from it.
	Parent string
	// IsDirect lets the hosts of Serve write to the storage themselves, with all rights of its credentials.
	IsDirect bool
	// IsOneOfMany reports that other hosts are served at the same time.
	IsOneOfMany bool

	repo   *Repository
	node   string
	stem   string // of its name
	name   string
	restic restic.Repository
}

// OpenIncremental opens the newest restic repository that has a node's password, or makes one. It may be named after
// a node that this one has replaced.
func (r *Repository) OpenIncremental(ctx context.Context, node, password string) (*Incremental, error) {
	if !restic.IsPassword(password) {
		return nil, fmt.Errorf("the password that %s keeps for restic is damaged: remove /var/lib/requeen/restic/%s there", node, r.PasswordName(node))
	}
	in := &Incremental{repo: r, node: node, stem: resticStem(node) + mark(password) + ".", restic: restic.Repository{Password: password}}
	if err := in.open(ctx); err != nil {
		return nil, r.resticFailed("opening the restic repository of "+node, err)
	}
	return in, nil
}

func (in *Incremental) open(ctx context.Context) error {
	r := in.repo
	names, err := r.store.Names(ctx, r.resticPrefix())
	if err != nil {
		return err
	}
	slices.SortStableFunc(names, func(a, b string) int { return strings.Compare(path.Ext(a), path.Ext(b)) })
	for _, name := range slices.Backward(names) {
		if !resticName.MatchString(name) || !strings.HasPrefix(name, nodeKind+"-") {
			continue
		}
		if _, passwordMark := stemOf(name); passwordMark != mark(in.restic.Password) {
			continue
		}
		in.name, in.restic = name, r.restic(name, in.restic.Password)
		if resumed, err := in.resume(ctx); err != nil || resumed {
			return err
		}
	}
	return in.create(ctx, r.clock.Now())
}

// create makes a new restic repository, which the node uses from now on.
func (in *Incremental) create(ctx context.Context, at time.Time) error {
	in.name, in.Parent = in.stem+layout.NewID(at, rand.Reader), ""
	in.restic = in.repo.restic(in.name, in.restic.Password)
	if err := in.restic.Create(ctx); err != nil {
		return err
	}
	return in.restic.Set(ctx, restic.Uploading, in.node)
}

// Serve lets the restic that run starts on a host add one snapshot. It sees no other than parent, and can remove nothing.
func (in *Incremental) Serve(ctx context.Context, parent string, run restic.Remote) (state.Snapshot, error) {
	var failed error // of the host
	serve := in.restic.Direct
	if !in.IsDirect {
		serve = func(ctx context.Context, run restic.Remote) (restic.Added, error) {
			return in.restic.Serve(ctx, restic.Access{MayAdd: true, Snapshots: []string{parent}, IsOneOfMany: in.IsOneOfMany}, run)
		}
	}
	added, err := serve(ctx, func(ctx context.Context, password string, conn io.ReadWriter) error {
		failed = run(ctx, password, conn)
		return failed
	})
	if err != nil && err == failed { //nolint:errorlint // the very error: the storage has not failed
		return state.Snapshot{}, err
	}
	return in.snapshot(added, err)
}

// StreamFile returns the name of the one file in the snapshot of a stream, by its source.
func StreamFile(d state.BackupData) string {
	if d.Dump != nil {
		return restic.DumpName
	}
	return restic.StreamName
}

// Compose makes a snapshot of parts of others.
func (in *Incremental) Compose(ctx context.Context, c *restic.Composition) (state.Snapshot, error) {
	in.restic.Recent = new(restic.Recent)
	added, err := in.restic.Compose(ctx, c)
	return in.snapshot(added, in.noteDamage(ctx, err))
}

func (in *Incremental) snapshot(added restic.Added, err error) (state.Snapshot, error) {
	if err == nil && len(added.Snapshots) != 1 {
		err = fmt.Errorf("restic has stored %d snapshots in place of one", len(added.Snapshots))
	}
	if err != nil {
		return state.Snapshot{}, in.repo.resticFailed("storing the data of "+in.node, err)
	}
	return state.Snapshot{Repository: in.name, ID: added.Snapshots[0], Added: added.Bytes}, nil
}

// PutAhead checks a snapshot, and makes it a part of a backup that is still to be made, as Repository.PutAhead does.
func (in *Incremental) PutAhead(ctx context.Context, id string, s state.Snapshot) (state.StoredObject, error) {
	store.Refresh(ctx, in.repo.store, in.restic.Prefix)
	err := in.noteDamage(ctx, in.restic.Check(ctx, s.ID))
	if in.restic.Recent = nil; err != nil {
		return state.StoredObject{}, in.repo.resticFailed("checking the new snapshot of "+in.node, err)
	}
	var small bytes.Buffer
	err = archive.WriteTar(&small, []archive.File{
		{Name: passwordFile, Data: []byte(in.restic.Password + "\n"), Mode: 0o600},
		{Name: "repository", Data: []byte(in.repo.resticPrefix() + s.Repository + "\n"), Mode: 0o600},
		{Name: "snapshot", Data: []byte(s.ID + "\n"), Mode: 0o600},
	})
	if err != nil {
		return state.StoredObject{}, err
	}
	stem, _ := stemOf(in.name)
	stored, err := in.repo.PutAhead(ctx, id, "password-"+stem+s.ID[:8]+".tar", &small, nil)
	stored.Snapshot = s
	return stored, err
}

// snapshotObject returns an object of a backup, and the password of its snapshot.
func (r *Repository) snapshotObject(ctx context.Context, id, name string) (o state.StoredObject, password string, _ error) {
	b, o, err := r.object(ctx, id, name)
	if err == nil {
		password, err = r.password(ctx, id, o, b.PlainStored, b.Recipients)
	}
	return o, password, err
}

// ServeSnapshot lets the restic that run starts on a host read the snapshot of a backup's object.
func (r *Repository) ServeSnapshot(ctx context.Context, id, name string, reads func(int64), run restic.Remote) error {
	o, password, err := r.snapshotObject(ctx, id, name)
	if err != nil {
		return err
	}
	var failed error // of the host
	serve := func(mayUseLinks bool) (restic.Added, error) {
		return r.restic(o.Snapshot.Repository, password).Serve(ctx, restic.Access{Snapshots: []string{o.Snapshot.ID}, Reads: reads, MayUseLinks: mayUseLinks},
			func(ctx context.Context, password string, conn io.ReadWriter) error {
				err := run(ctx, password, conn)
				failed = cmp.Or(failed, err)
				return err
			})
	}
	served, err := serve(true)
	if err != nil && served.HasLinks && ctx.Err() == nil { // a proxy between the host and the storage may have sent other bytes
		if _, again := serve(false); again == nil || errors.Is(again, restic.ErrDamaged) {
			err = again
		}
	}
	if err == nil || err == failed { //nolint:errorlint // the very error: the storage has not failed
		return err
	}
	return r.resticFailed("reading "+o.Snapshot.Repository+" for backup "+id, r.noteUnreadable(ctx, o.Snapshot.Repository, err))
}

// ShareSnapshot is ServeSnapshot for a host that reads from the storage itself, with all rights of its credentials.
func (r *Repository) ShareSnapshot(ctx context.Context, id, name string, written func(int64), run restic.Remote) error {
	o, password, err := r.snapshotObject(ctx, id, name)
	if err != nil {
		return err
	}
	return r.restic(o.Snapshot.Repository, password).Share(ctx, written, run)
}

// openSnapshot returns the data that restic holds for an object, as a tar archive.
func (r *Repository) openSnapshot(ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string) (io.ReadCloser, error) {
	password, err := r.password(ctx, id, o, plain, recipients)
	if err != nil {
		return nil, err
	}
	doing := "reading " + o.Snapshot.Repository + " for backup " + id
	if _, err := restic.Program(); err != nil {
		return nil, r.resticFailed(doing, err)
	}
	in := r.readSnapshot(ctx, r.restic(o.Snapshot.Repository, password), id, o.Snapshot)
	return snapshotReader{in, func(err error) error {
		return r.resticFailed(doing, r.noteUnreadable(ctx, o.Snapshot.Repository, err))
	}}, nil
}

func (r *Repository) readSnapshot(ctx context.Context, repo restic.Repository, id string, s state.Snapshot) io.ReadCloser {
	if !s.Dump {
		return repo.Archive(ctx, s.ID, s.Folder, s.Stream, r.opts.Reads)
	}
	at, _ := layout.ParseID(id) // the backup was found by it
	return repo.Dump(ctx, s.ID, s.Folder, r.opts.Reads, func(to io.Writer, dump io.Reader) error { return archive.WritePieces(to, dump, at) })
}

type snapshotReader struct {
	io.ReadCloser
	explain func(error) error
}

func (s snapshotReader) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // only the very value is the end of a stream
		err = s.explain(err)
	}
	return n, err
}

// resticFailed explains an error of restic, or of the storage below it.
func (r *Repository) resticFailed(doing string, err error) error {
	switch {
	case errors.Is(err, restic.ErrNoProgram):
		return r.refuse(repoerr.ErrUnavailable, doing+" needs restic on this machine", "requeen reads and checks incremental backups with it",
			"name the program in RQ_RESTIC, or install it: sudo apt install restic", nil)
	case errors.Is(err, restic.ErrDamaged):
		return r.refuse(repoerr.ErrDigest, doing+" failed", "Other backups of this node may share the damage. The next one begins a new restic repository", "find out what changed the repository. A restore still brings back every file that can be read, also without an index", err)
	}
	return repoerr.Failed(r.url, doing+" failed", "Earlier backups stay as they are", "fix what the message names, then run it again", err)
}
