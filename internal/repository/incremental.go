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
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Each node has a restic repository in <cluster>.restic/, named node-<name>.<password fingerprint>.<ID>. Instead of
// archives, an incremental backup has a small object that holds the password, and its manifest refers to a snapshot
// with one folder for each source. In format 3, each source had its own restic repository. The manifests are the only
// record of which snapshots are still needed.

// nodeResticNameKind is the first word in the name of a restic repository that belongs to a node.
const nodeResticNameKind = "node"

// isInNodeResticRepository reports whether an object refers to a snapshot in a node's restic repository, as opposed to
// the per-source repositories of format 3.
func isInNodeResticRepository(o state.StoredObject) bool {
	return strings.HasPrefix(o.Snapshot.Repository, nodeResticNameKind+"-")
}

// SnapshotFolderName returns the name of the top-level directory that holds a source in a restic snapshot.
func SnapshotFolderName(d state.BackupData) string {
	return strings.TrimSuffix(state.DataArchive(d.Kind, d.Name), ".tar")
}

func isValidFolderName(folder string) bool {
	kind, name, _ := strings.Cut(folder, "-")
	isKind := kind != "" && !strings.ContainsFunc(kind, func(c rune) bool { return c < 'a' || c > 'z' })
	return isKind && name != "" && layout.HasOnlySafeCharacters(name)
}

// passwordTarEntryName is the name of the tar entry in which a backup stores the password of a restic repository.
const passwordTarEntryName = "password"

var resticNamePattern = regexp.MustCompile(`^[a-z]+-[A-Za-z0-9._-]+\.[0-9a-f]{8}\.[0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}$`)

// isValidSnapshotReference reports whether s has a well-formed restic repository name and snapshot ID.
func isValidSnapshotReference(s state.Snapshot) bool {
	return resticNamePattern.MatchString(s.Repository) && restic.IsID(s.ID)
}

func (r *Repository) resticKeyPrefix() string { return r.cluster + layout.ResticDirSuffix + "/" }

// resticRepository returns the cluster's restic repository with the given name. password may be "" for operations that
// decrypt nothing.
func (r *Repository) resticRepository(name, password string) restic.Repository {
	return restic.Repository{Store: r.store, Prefix: r.resticKeyPrefix() + name + "/", Password: password}
}

// nodeResticNamePrefix returns the prefix that the names of a node's restic repositories share: "node-<name>.".
func nodeResticNamePrefix(node string) string {
	return strings.TrimSuffix(state.DataArchive(nodeResticNameKind, node), "tar")
}

// shortFingerprint returns a fingerprint of the texts: the first eight hexadecimal digits of their SHA-256.
func shortFingerprint(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\x00")))
	return hex.EncodeToString(sum[:4])
}

// HostPasswordFileName returns the name of the file in which a host keeps its node's restic password. The name depends on the
// recipients, so changing them leads to a new password: a replaced identity knows the old password, and must not open
// new backups.
func (r *Repository) HostPasswordFileName(node string) string {
	publicKeys := slices.Sorted(slices.Values(r.recipients.Texts))
	return nodeResticNamePrefix(node) + shortFingerprint(append([]string{r.cluster}, publicKeys...)...)
}

// ReuseOrCreateResticPassword returns the restic password for a host that has none stored. nodes lists the host's node,
// followed by the nodes that it replaces. The password of their newest backup is reused if the identity can decrypt it,
// as after a recovery or a move. Otherwise a new one is generated. A restic repository belongs to the node that wrote
// to it last, regardless of its name.
func (r *Repository) ReuseOrCreateResticPassword(ctx context.Context, nodes ...string) string {
	all, err := r.readableBackupsNewestFirst(ctx)
	if err != nil { // the next write reports the storage's failure
		return restic.NewPassword()
	}
	var otherNodesFingerprints []string // the password fingerprints of other nodes' newer backups
	for b := range all {
		for _, o := range b.Stored {
			if b.Problem != nil || !o.InRestic() || !isInNodeResticRepository(o) {
				continue
			}
			namePrefix, passwordFingerprint := splitResticName(o.Snapshot.Repository)
			if writer := (snapshotRef{&b, o}).nodeName(); writer != "" {
				namePrefix = nodeResticNamePrefix(writer)
			}
			if !slices.ContainsFunc(nodes, func(node string) bool { return nodeResticNamePrefix(node) == namePrefix }) {
				otherNodesFingerprints = append(otherNodesFingerprints, passwordFingerprint)
				continue
			}
			isReusable := !slices.Contains(otherNodesFingerprints, passwordFingerprint) &&
				r.takesAsIs(b) && !r.mayPasswordBeExposed(ctx, o)
			if isReusable {
				if password, err := r.resticPasswordWithFallback(ctx, b.ID, o, b.PlainStored, b.Recipients); err == nil {
					return password
				}
			}
			return restic.NewPassword()
		}
	}
	return restic.NewPassword()
}

// findNewestBackupWithSnapshot returns the newest backup without a Problem that has a restic snapshot which wanted
// accepts, and the object that refers to that snapshot. It returns false if there is none, or if the storage can't be
// listed.
func (r *Repository) findNewestBackupWithSnapshot(
	ctx context.Context, wanted func(snapshotRef) bool,
) (state.Backup, state.StoredObject, bool) {
	if all, err := r.readableBackupsNewestFirst(ctx); err == nil { // otherwise the next write reports the storage's failure
		for b := range all {
			at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool {
				return o.InRestic() && wanted(snapshotRef{&b, o})
			})
			if at >= 0 && b.Problem == nil {
				return b, b.Stored[at], true
			}
		}
	}
	return state.Backup{}, state.StoredObject{}, false
}

// decryptResticPassword decrypts a backup's password object, and returns the restic password in it.
func (r *Repository) decryptResticPassword(
	ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string,
) (string, error) {
	in, err := r.openArchiveCached(ctx, id, o, plain, recipients)
	if err != nil {
		return "", err
	}
	defer func() { _ = in.Close() }()
	content, err := io.ReadAll(io.LimitReader(in, manifestLimit)) // the digest is only verified at the end of the object
	if err != nil {
		return "", err
	}
	files, _ := archive.ReadTar(bytes.NewReader(content))
	for _, f := range files {
		if password := strings.TrimSpace(string(f.Data)); f.Name == passwordTarEntryName && restic.IsPassword(password) {
			return password, nil
		}
	}
	return "", r.refuse(repoerr.ErrDigest, o.Name+" of backup "+id+" holds no password",
		"Its data can't be read", "use another backup", nil)
}

// NodeResticRepository is one node's restic repository, opened for adding snapshots.
type NodeResticRepository struct {
	// ParentSnapshotID is the ID of the repository's snapshot in the newest backup, or "" if there is none. restic reads only the
	// files that differ from this snapshot.
	ParentSnapshotID string
	// HostUploadsDirectly makes a backup hand the storage's credentials to the host, which then uploads directly and
	// has all their permissions.
	HostUploadsDirectly bool
	// OtherHostsUploadConcurrently is set if other hosts upload at the same time. Packs are then spooled to disk to save memory.
	OtherHostsUploadConcurrently bool

	repo          *Repository
	node          string
	newNamePrefix string // the prefix of the name that a new restic repository gets
	resticName    string
	restic        restic.Repository
	// repeatsParent reports that the last composed snapshot has the same trees as the snapshot ParentSnapshotID.
	repeatsParent bool
}

// OpenOrCreateNodeRestic opens the newest usable restic repository that has the node's password, or creates one. An existing
// repository may be named after a node that this one has replaced.
func (r *Repository) OpenOrCreateNodeRestic(ctx context.Context, node, password string) (*NodeResticRepository, error) {
	if !restic.IsPassword(password) {
		return nil, fmt.Errorf("the password that %s keeps for restic is damaged: remove /var/lib/requeen/restic/%s there",
			node, r.HostPasswordFileName(node))
	}
	in := &NodeResticRepository{
		repo: r, node: node, newNamePrefix: nodeResticNamePrefix(node) + shortFingerprint(password) + ".",
		restic: restic.Repository{Password: password},
	}
	if err := in.openOrCreate(ctx); err != nil {
		return nil, r.wrapResticError("opening the restic repository of "+node, err)
	}
	return in, nil
}

func (in *NodeResticRepository) openOrCreate(ctx context.Context) error {
	r := in.repo
	names, err := r.store.ListNames(ctx, r.resticKeyPrefix())
	if err != nil {
		return err
	}
	slices.SortStableFunc(names, func(a, b string) int { return strings.Compare(path.Ext(a), path.Ext(b)) })
	for _, name := range slices.Backward(names) {
		if !resticNamePattern.MatchString(name) || !strings.HasPrefix(name, nodeResticNameKind+"-") {
			continue
		}
		if _, passwordFingerprint := splitResticName(name); passwordFingerprint != shortFingerprint(in.restic.Password) {
			continue
		}
		in.resticName, in.restic = name, r.resticRepository(name, in.restic.Password)
		if resumed, err := in.reuseIfUsable(ctx); err != nil || resumed {
			return err
		}
	}
	return in.createResticRepository(ctx, r.clock.Now())
}

// createResticRepository initializes a new restic repository for the node, and marks it as having an upload in
// progress.
func (in *NodeResticRepository) createResticRepository(ctx context.Context, at time.Time) error {
	in.resticName = in.newNamePrefix + layout.NewBackupID(at, rand.Reader)
	in.ParentSnapshotID = ""
	in.restic = in.repo.resticRepository(in.resticName, in.restic.Password)
	if err := in.restic.Create(ctx); err != nil {
		return err
	}
	return in.restic.SetMark(ctx, restic.MarkUploading, in.node)
}

// Preload reads what a backup needs of the earlier ones into the command's view. It may run beside the other methods.
func (in *NodeResticRepository) Preload(ctx context.Context) {
	in.restic.PreloadSnapshot(ctx, in.ParentSnapshotID)
}

// HasSmallIndex reports whether composing and checking a snapshot take little memory.
func (in *NodeResticRepository) HasSmallIndex(ctx context.Context) bool {
	return in.restic.HasSmallIndex(ctx)
}

// QueueSmallUploads lets small files be stored in the background until ctx ends. PutUncommittedSnapshot reports their
// failure. The caller must call wait before it returns to a caller that may release the lock.
func (in *NodeResticRepository) QueueSmallUploads(ctx context.Context) (wait func()) {
	queue := restic.NewUploadQueue(ctx)
	in.restic.Uploads = queue
	return func() { _ = queue.Flush() }
}

// stored returns the restic repository as the storage has it, without the files that are queued.
func (in *NodeResticRepository) stored() restic.Repository {
	return in.repo.resticRepository(in.resticName, in.restic.Password)
}

// ServeBackup lets the restic that run starts on a host add one snapshot, and returns that snapshot. Unless
// HostUploadsDirectly is set, that restic sees only the snapshot parent, and can't delete anything.
func (in *NodeResticRepository) ServeBackup(ctx context.Context, parent string, run restic.RemoteRunner) (state.Snapshot, error) {
	var hostErr error // the error of the host, as opposed to the storage
	serve := in.restic.RunDirectBackup
	if !in.HostUploadsDirectly {
		serve = func(ctx context.Context, run restic.RemoteRunner) (restic.AddedData, error) {
			access := restic.Access{
				MayAdd: true, VisibleSnapshotIDs: []string{parent},
				OtherHostsUploadConcurrently: in.OtherHostsUploadConcurrently,
			}
			return in.restic.ServeToHost(ctx, access, run)
		}
	}
	added, err := serve(ctx, func(ctx context.Context, password string, conn io.ReadWriter) error {
		hostErr = run(ctx, password, conn)
		return hostErr
	})
	if err != nil && err == hostErr { //nolint:errorlint // the identical error means that the storage has not failed
		return state.Snapshot{}, err
	}
	return in.singleAddedSnapshot(added, err)
}

// StreamFileName returns the name of the file in which a snapshot holds a streamed source, which is either a database dump
// or a tar archive.
func StreamFileName(d state.BackupData) string {
	if d.Dump != nil {
		return restic.DumpFileName
	}
	return restic.StreamFileName
}

// FolderDigests returns the digests of the entries in the given top-level folders of a snapshot.
func (in *NodeResticRepository) FolderDigests(
	ctx context.Context, snapshot string, folders []string,
) ([]changes.Digest, error) {
	return in.restic.FolderDigests(ctx, snapshot, folders)
}

// ComposeSnapshot assembles a new snapshot from parts of existing ones, as c describes. It records any damage that it finds.
func (in *NodeResticRepository) ComposeSnapshot(ctx context.Context, c *restic.Composition) (state.Snapshot, error) {
	added, err := in.restic.ComposeSnapshot(ctx, c)
	in.repeatsParent = slices.Contains(c.RepeatedSnapshotIDs, in.ParentSnapshotID)
	if err != nil && in.restic.Uploads.Flush() != nil { // A failed upload is no damage of the earlier files.
		return in.singleAddedSnapshot(added, in.restic.Uploads.Flush())
	}
	return in.singleAddedSnapshot(added, in.recordIfDamage(ctx, err))
}

// singleAddedSnapshot returns the single snapshot that restic has added. It returns an error for the user if err is not
// nil, or if restic has not added exactly one.
func (in *NodeResticRepository) singleAddedSnapshot(added restic.AddedData, err error) (state.Snapshot, error) {
	if err == nil && len(added.SnapshotIDs) != 1 {
		err = fmt.Errorf("restic has stored %d snapshots instead of one", len(added.SnapshotIDs))
	}
	if err != nil {
		return state.Snapshot{}, in.repo.wrapResticError("storing the data of "+in.node, err)
	}
	return state.Snapshot{Repository: in.resticName, ID: added.SnapshotIDs[0], Added: added.Bytes}, nil
}

// PutUncommittedSnapshot checks a snapshot, and stores the object with its password under the ID of a backup that is not yet
// committed. Repository.Continue later adds that object to the backup.
func (in *NodeResticRepository) PutUncommittedSnapshot(
	ctx context.Context, id string, s state.Snapshot,
) (state.StoredObject, error) {
	check := in.stored().CheckSnapshotStructure
	if in.repeatsParent {
		check = in.stored().CheckRepeatedSnapshot
	}
	in.repeatsParent = false
	err := in.restic.Uploads.AwaitWritten()
	if err == nil {
		err = check(ctx, s.ID)
	}
	if err := in.restic.Uploads.Flush(); err != nil {
		return state.StoredObject{}, in.repo.wrapResticError("storing the data of "+in.node, err)
	}
	if err = in.recordIfDamage(ctx, err); err != nil {
		return state.StoredObject{}, in.repo.wrapResticError("checking the new snapshot of "+in.node, err)
	}
	var small bytes.Buffer
	err = archive.WriteTar(&small, []archive.File{
		{Name: passwordTarEntryName, Data: []byte(in.restic.Password + "\n"), Mode: 0o600},
		{Name: "repository", Data: []byte(in.repo.resticKeyPrefix() + s.Repository + "\n"), Mode: 0o600},
		{Name: "snapshot", Data: []byte(s.ID + "\n"), Mode: 0o600},
	})
	if err != nil {
		return state.StoredObject{}, err
	}
	stem, _ := splitResticName(in.resticName)
	stored, err := in.repo.putAheadUnlessHung(ctx, id, "password-"+stem+s.ID[:8]+".tar", true, &small, nil)
	stored.Snapshot = s
	return stored, err
}

// objectAndResticPassword returns the named object of a backup, and the password of the restic snapshot that it refers
// to.
func (r *Repository) objectAndResticPassword(
	ctx context.Context, id, name string,
) (o state.StoredObject, password string, _ error) {
	b, o, err := r.object(ctx, id, name)
	if err == nil {
		password, err = r.resticPasswordWithFallback(ctx, id, o, b.PlainStored, b.Recipients)
	}
	return o, password, err
}

// ServeSnapshotToHost lets the restic that run starts on a host read the snapshot to which a backup's object name refers.
// reads is called with the bytes read so far.
func (r *Repository) ServeSnapshotToHost(ctx context.Context, id, name string, reads func(int64), run restic.RemoteRunner) error {
	o, password, err := r.objectAndResticPassword(ctx, id, name)
	if err != nil {
		return err
	}
	var hostErr error // the first error of the host, as opposed to the storage
	serve := func(mayUseLinks bool) (restic.AddedData, error) {
		access := restic.Access{VisibleSnapshotIDs: []string{o.Snapshot.ID}, OnBytesRead: reads, MayUsePresignedURLs: mayUseLinks}
		return r.resticRepository(o.Snapshot.Repository, password).ServeToHost(ctx, access,
			func(ctx context.Context, password string, conn io.ReadWriter) error {
				err := run(ctx, password, conn)
				hostErr = cmp.Or(hostErr, err)
				return err
			})
	}
	served, err := serve(true)
	// Retry without presigned URLs, because a proxy between the host and the storage may have altered the bytes.
	if err != nil && served.UsedPresignedURLs && ctx.Err() == nil {
		if _, again := serve(false); again == nil || errors.Is(again, restic.ErrDamaged) {
			err = again
		}
	}
	if err == nil || err == hostErr { //nolint:errorlint // the identical error means that the storage has not failed
		return err
	}
	return r.wrapResticError("reading "+o.Snapshot.Repository+" for backup "+id,
		r.recordResticDamageOnce(ctx, o.Snapshot.Repository, err))
}

// RunDirectRestore is like ServeSnapshotToHost, but hands the storage's credentials to the host, which then downloads directly
// and has all their permissions. written is called with the bytes restored so far.
func (r *Repository) RunDirectRestore(ctx context.Context, id, name string, written func(int64), run restic.RemoteRunner) error {
	o, password, err := r.objectAndResticPassword(ctx, id, name)
	if err != nil {
		return err
	}
	return r.resticRepository(o.Snapshot.Repository, password).RunDirectRestore(ctx, written, run)
}

// openSnapshotAsTar returns the data of the restic snapshot that an object refers to, as a tar archive.
func (r *Repository) openSnapshotAsTar(
	ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string,
) (io.ReadCloser, error) {
	password, err := r.resticPasswordWithFallback(ctx, id, o, plain, recipients)
	if err != nil {
		return nil, err
	}
	doing := "reading " + o.Snapshot.Repository + " for backup " + id
	if err := restic.CheckInstalled(ctx); err != nil {
		return nil, r.wrapResticError(doing, err)
	}
	in := r.openSnapshotFolderAsTar(ctx, r.resticRepository(o.Snapshot.Repository, password), id, o.Snapshot)
	return errorWrappingReader{in, func(err error) error {
		return r.wrapResticError(doing, r.recordResticDamageOnce(ctx, o.Snapshot.Repository, err))
	}}, nil
}

// openSnapshotFolderAsTar returns the folder s.Folder of a snapshot in repo as a tar archive. A database dump is split
// into tar entries that have the time of the backup id.
func (r *Repository) openSnapshotFolderAsTar(
	ctx context.Context, repo restic.Repository, id string, s state.Snapshot,
) io.ReadCloser {
	if !s.Dump {
		return repo.OpenAsTar(ctx, s.ID, s.Folder, s.Stream, r.opts.Reads)
	}
	at, _ := layout.ParseBackupIDTime(id) // the ID is valid, because the backup was found by it
	return repo.OpenDatabaseDump(ctx, s.ID, s.Folder, r.opts.Reads, func(to io.Writer, dump io.Reader) error {
		return archive.WriteDumpAsTar(to, dump, at)
	})
}

// errorWrappingReader is a reader that passes every error except io.EOF through wrapError.
type errorWrappingReader struct {
	io.ReadCloser
	wrapError func(error) error
}

func (s errorWrappingReader) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // only an unwrapped io.EOF is the end of a stream
		err = s.wrapError(err)
	}
	return n, err
}

// wrapResticError wraps an error of restic or of its storage in an error for the user, with a remedy. action describes
// what has failed, such as "reading X".
func (r *Repository) wrapResticError(action string, err error) error {
	switch {
	case errors.Is(err, restic.ErrNotInstalled):
		return r.refuse(repoerr.ErrUnavailable, action+" needs restic on this machine",
			"requeen reads and checks incremental backups with it",
			"set RQ_RESTIC to the path of restic, or install it. "+state.ResticSource, nil)
	case errors.Is(err, restic.ErrDamaged):
		return r.refuse(repoerr.ErrDigest, action+" failed",
			"Other backups of this node may share the damage. The next one starts a new restic repository",
			"find out what changed the repository. "+
				"A restore still recovers every readable file, even without an index", err)
	}
	return repoerr.Failed(r.url, action+" failed", "Earlier backups are unchanged",
		"check that restic runs and can access the repository, then run the command again", err)
}
