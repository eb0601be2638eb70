package repository

import (
	"context"
	"crypto/ed25519"
	"errors"
	"slices"
	"sort"
	"syscall"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Options say which repository to open and how.
type Options struct {
	Name    string // the repository block's label, for messages
	URL     string // file:///…, sftp://…, s3://…, gs://… or azblob://…
	Cluster string // the cluster block's label
	// OpenStore opens the storage of the URL. If it is nil, the URL's scheme selects one.
	OpenStore store.Opener
	// AsOf opens the repository as it was, only to read: a time in RFC 3339, a snapshot's absolute path, or AsOfEmptyView.
	AsOf string
	// IsOfOriginal opens the repository for a copy of Cluster, which must change nothing in it.
	IsOfOriginal bool

	// Recipients are whom new backups are encrypted to; Plaintext instead of
	// them stores backups in clear. Neither is needed to list and read.
	Recipients []string
	Plaintext  bool
	// IdentityFile is the path of what opens encrypted backups; read when one
	// is opened.
	IdentityFile string

	// VerifyKeys are the public keys of which one has to fit a manifest's
	// signature; with none nothing is signed or compared. SignKey is where the
	// private key is; read when a backup is made.
	VerifyKeys []string
	SignKey    encryption.SignKey

	// Seen is the directory in which this machine notes which file:// repositories it has
	// seen, so that one whose disk is not mounted is not taken for a new one; "" notes none.
	Seen string

	// SideBySide says that this process stores another archive at the same time: each
	// is compressed by one processor, and two take no more memory than one alone does.
	SideBySide bool

	// NoNewBackups says that no backup will be stored there: where its disk is not mounted, nothing
	// helps but to mount it.
	NoNewBackups bool

	// Patient says that a run needs the repository, for which services may be down: a storage that is
	// busy is asked for its list again for half a minute.
	Patient bool

	// Upkeep limits the read-back and pruning to once a day.
	Upkeep DailyTaskDir

	// Reads is told how much of an object was read so far that is read back or opened: of a
	// large one that can take hours. nil tells nobody.
	Reads func(bytes int64)
	// Measure returns the size of what is being stored, 0 where it is unknown. Only a storage that limits the
	// number of parts calls it. isFirst reports that there is no earlier archive to go by. It may be nil.
	Measure func(ctx context.Context, isFirst bool) int64
	// HostPasswords returns the restic passwords that a node's host keeps under names with a prefix. Pruning and
	// copying ask for them where there is no identity. It may be nil.
	HostPasswords func(ctx context.Context, node, prefix string) []string
	// Cache is shared by the repositories from which one run restores. It may be nil.
	Cache *BackupMetadataCache
	// View is shared by all repositories of a command, and Reuse says how this one uses it. It may be nil.
	View  *View
	Reuse Reuse
	// CopiesDir is where the View keeps copies of a bucket's small objects for later commands, or "".
	CopiesDir string
	// Salvage lets readers get past damage. With nil they report it.
	Salvage *SalvageContext
	// OnDamage is called when damage is found in a restic repository. It may be nil.
	OnDamage func(ResticDamageFinding)
	// Outage is shared by all that one run opens of this repository. With it a storage that goes away is waited for.
	Outage *Outage
}

// Outage is the store's.
type Outage = store.OutageTracker

// Repository is one cluster's part of a repository. Its methods may be called
// from several goroutines.
type Repository struct {
	name        string
	url         string // for people: without credentials
	cluster     string
	opts        Options
	store       store.Store
	recipients  encryption.Recipients // none where backups are stored in clear, or not at all
	compressors int
	clock       wait.Clock
	identity    string
	verify      []ed25519.PublicKey
	// readBacksByKey replaces the storage for the objects of an uncommitted backup.
	readBacksByKey map[string][]byte
}

// Open checks the options and gives the repository. It contacts and creates
// nothing: a directory is made by the first write.
func Open(_ context.Context, o Options) (*Repository, error) {
	s, err := openStore(o)
	if err != nil {
		return nil, err
	}
	r := &Repository{
		name: o.Name, url: redactURL(o.URL), cluster: o.Cluster, opts: o,
		compressors: archive.Compressors(), clock: wait.RealClock, identity: o.IdentityFile,
	}
	r.opts.URL = o.urlWithAsOf()
	r.store = r.withView(o.Outage.WrapWithRetries(store.Logged(s, o.Name)))
	if err := layout.CheckClusterLabel(o.Cluster); err != nil {
		return nil, r.refuse(repoerr.ErrURL, err.Error(),
			"The label determines the path of the backups in the repository", "rename the cluster block", nil)
	}
	if r.verify, err = encryption.ParseVerifyKeys(o.VerifyKeys); err != nil {
		return nil, err
	}
	if o.Plaintext && len(o.Recipients) > 0 {
		return nil, r.refuse(repoerr.ErrRecipients, "both recipients and plaintext are set",
			"They exclude each other, and a wrong guess could store the cluster's keys unencrypted",
			"remove one of the two", nil)
	}
	if len(o.Recipients) > 0 {
		to, err := encryption.ParseRecipients(o.Recipients)
		if err != nil {
			return nil, err
		}
		r.recipients = *to
	}
	if _, remote := store.As[store.Remote](s); remote || o.SideBySide { // a network link is slower than one compressor, and its parts take memory
		r.compressors = 1
	}
	return r, nil
}

// isReadOnly reports whether the options name no form in which backups are stored.
func (r *Repository) isReadOnly() bool { return !r.opts.Plaintext && len(r.opts.Recipients) == 0 }

// Name is the repository block's label.
func (r *Repository) Name() string { return r.name }

// URL is the repository's URL without credentials.
func (r *Repository) URL() string { return r.url }

// FirstUse tells where a file:// repository would begin in which nothing was ever stored;
// nil of any other.
func (r *Repository) FirstUse() (*state.FirstUse, error) {
	files, ok := store.As[store.FileSystemStore](r.store)
	if !ok {
		return nil, nil
	}
	first, err := files.FirstUse()
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be read", "It is unknown whether the repository was used before",
			"check read access to the repository", err)
	}
	return first, nil
}

// MakeRoot makes the missing directory of a new repository, and reports whether it did. It makes no bucket.
func (r *Repository) MakeRoot(ctx context.Context) (bool, error) {
	files, ok := store.As[store.FileSystemStore](r.store)
	if !ok {
		return false, nil
	}
	return files.MakeRoot(ctx)
}

// Close lets go of what was opened.
func (r *Repository) Close() error {
	if r.opts.View != nil { // The command's other repositories use the same connections.
		return nil
	}
	return r.store.Close()
}

// Clusters tells the labels that have a place in a repository, for when there
// is a URL and nothing else.
func Clusters(ctx context.Context, raw, asOf string) ([]string, error) {
	o := Options{URL: raw, AsOf: asOf, NoNewBackups: true}
	s, err := openStore(o)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	s = store.Logged(s, redactURL(raw))
	all, err := s.ListNames(ctx, "")
	if err != nil {
		return nil, repoerr.Failed(redactURL(raw), "it can't be listed",
			"It is unknown which clusters have backups in the repository", "check read access to the repository", err)
	}
	if err := layout.CheckIsRepositoryRoot(redactURL(raw), all); err != nil {
		return nil, err
	}
	list := lists.Filter(all, func(label string) bool {
		return layout.CheckClusterLabel(label) == nil && !layout.IsBesideCluster(label)
	})
	if len(list) > 1 { // beside a cluster's directory there may be others, and files
		list = slices.DeleteFunc(list, func(label string) bool {
			inside, err := s.ListNames(ctx, label+"/")
			return errors.Is(err, syscall.ENOTDIR) || err == nil && !slices.ContainsFunc(inside, layout.IsBackupID)
		})
	}
	if len(list) == 0 {
		return nil, o.noBackupsAsOfError()
	}
	sort.Strings(list)
	return list, nil
}

func (r *Repository) refuse(kind error, what, why, remedy string, cause error) error {
	code := diag.RepositoryUnusable
	if errors.Is(kind, repoerr.ErrDigest) || errors.Is(kind, repoerr.ErrManifest) {
		code = diag.BackupDamaged
	}
	return &repoerr.Error{Kind: kind, Code: code, URL: r.url, What: what, Why: why, Remedy: remedy, Cause: cause}
}

// Lock returns the lock that lets one run at a time change the cluster.
func (r *Repository) Lock() *lock.Locker { return lock.New(r.store, r.url, r.cluster, r.clock) }
