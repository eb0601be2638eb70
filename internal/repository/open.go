package repository

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repourl"
	"github.com/requeen/requeen/internal/state"
)

// Options say which repository to open and how.
type Options struct {
	Name    string // the repository block's label, for messages
	URL     string // file:///…, s3://…, gs://… or azblob://…
	Cluster string // the cluster block's label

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

	// Reads is told how much of an object was read so far that is read back or opened: of a
	// large one that can take hours. nil tells nobody.
	Reads func(bytes int64)
	// Measure returns the size of what is being stored, 0 where it is unknown. Only a storage that limits the
	// number of parts calls it. isFirst reports that there is no earlier archive to go by. It may be nil.
	Measure func(ctx context.Context, isFirst bool) int64
}

// Repository is one cluster's part of a repository. Its methods may be called
// from several goroutines.
type Repository struct {
	name        string
	url         string // for people: without credentials
	cluster     string
	opts        Options
	store       store
	recipients  encryption.Recipients // none where backups are stored in clear, or not at all
	compressors int
	clock       clock
	identity    string
	verify      []ed25519.PublicKey
}

// Open checks the options and gives the repository. It contacts and creates
// nothing: a directory is made by the first write.
func Open(_ context.Context, o Options) (*Repository, error) {
	s, err := openStore(o.URL)
	if err != nil {
		return nil, err
	}
	if files, ok := s.(awaited); ok {
		files.seen, files.noNewBackups = o.Seen, o.NoNewBackups
	}
	if bucket, ok := s.(*objectStore); ok {
		bucket.insists = o.Patient
	}
	r := &Repository{
		name: o.Name, url: redact(o.URL), cluster: o.Cluster, opts: o, store: logs(s, o.Name),
		compressors: archive.Compressors(), clock: realClock, identity: o.IdentityFile,
	}
	if err := checkCluster(o.Cluster); err != nil {
		return nil, r.refuse(repoerr.ErrURL, err.Error(), "The label is the backups' place in the repository", "rename the cluster block", nil)
	}
	if r.verify, err = encryption.ParseVerifyKeys(o.VerifyKeys); err != nil {
		return nil, err
	}
	if o.Plaintext && len(o.Recipients) > 0 {
		return nil, r.refuse(repoerr.ErrRecipients, "both recipients and plaintext are set",
			"It can't be both, and guessing could store the cluster's keys in clear", "remove one of the two", nil)
	}
	if len(o.Recipients) > 0 {
		to, err := encryption.ParseRecipients(o.Recipients)
		if err != nil {
			return nil, err
		}
		r.recipients = *to
	}
	if _, bucket := s.(*objectStore); bucket || o.SideBySide { // a bucket's line is slower than one compressor, and its parts take memory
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
	files, ok := bare(r.store).(awaited)
	if !ok {
		return nil, nil
	}
	first, err := files.firstUse()
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be looked at", "Whether it was used before is unknown", "fix what the message names", err)
	}
	return first, nil
}

// Close lets go of what was opened.
func (r *Repository) Close() error { return r.store.close() }

// CheckURL tells whether a URL can be a repository's, without looking at it.
func CheckURL(raw string) error {
	s, err := openStore(raw)
	if err != nil {
		return err
	}
	return s.close()
}

// Clusters tells the labels that have a place in a repository, for when there
// is a URL and nothing else.
func Clusters(ctx context.Context, raw string) ([]string, error) {
	s, err := openStore(raw)
	if err != nil {
		return nil, err
	}
	defer s.close()
	if files, ok := s.(awaited); ok {
		files.noNewBackups = true
	}
	s = logs(s, redact(raw))
	all, err := s.names(ctx, "")
	if err != nil {
		return nil, repoerr.Failed(redact(raw), "it can't be listed", "Which clusters have backups there is unknown", "fix what the message names", err)
	}
	if err := notTop(redact(raw), all); err != nil {
		return nil, err
	}
	var list []string
	for _, label := range all {
		if checkCluster(label) == nil {
			list = append(list, label)
		}
	}
	if len(list) > 1 { // beside a cluster's directory there may be others, and files
		list = slices.DeleteFunc(list, func(label string) bool {
			inside, err := s.names(ctx, label+"/")
			return errors.Is(err, syscall.ENOTDIR) || err == nil && !slices.ContainsFunc(inside, isBackup)
		})
	}
	sort.Strings(list)
	return list, nil
}

func isBackup(name string) bool {
	_, err := ParseID(name)
	return err == nil
}

// notTop is an error where the names are those in a directory within a repository: a repository in
// a repository would hold backups that nobody finds.
func notTop(shown string, names []string) error {
	u, err := url.Parse(shown)
	if err != nil {
		return nil
	}
	u.Path = strings.TrimSuffix(u.Path, "/")
	switch {
	case isBackup(path.Base(u.Path)) && slices.Contains(names, manifestName):
		u.Path = path.Dir(path.Dir(u.Path))
	case slices.ContainsFunc(names, isBackup):
		u.Path = path.Dir(u.Path)
	default:
		return nil
	}
	if u.Host != "" && u.Path == "/" { // a bucket
		u.Path = ""
	}
	return &repoerr.Error{Kind: repoerr.ErrURL, Code: diag.RepositoryUnusable, URL: shown, What: "this is a directory within a repository",
		Why: "Backups are found from the repository's own directory on", Remedy: "use " + u.String()}
}

// buckets open the object storages that repourl knows, by the URL's scheme.
var buckets = map[string]func(url string, p place) store{"s3": openS3, "gs": openGS, "azblob": openAzure}

func openStore(raw string) (store, error) {
	u, wrong := repourl.Parse(raw)
	for _, p := range wrong {
		if !p.Untidy && !p.Odd { // a path that is typed may have // or ..
			return nil, &repoerr.Error{Kind: repoerr.ErrURL, Code: diag.RepositoryUnusable, What: strings.ToLower(p.Text[:1]) + p.Text[1:], URL: redact(raw),
				Why: "Backups can be neither stored there nor found", Remedy: p.Remedy}
		}
	}
	if open, ok := buckets[u.Scheme]; ok {
		return open(redact(raw), placeAt(u)), nil
	}
	return awaited{newFileStore(filepath.Clean(u.Path))}, nil
}

// redact takes credentials out of a URL: the password, and parameters, which
// for some schemes carry keys.
func redact(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return "(a URL that can't be read)"
	}
	u.User = nil
	if u.RawQuery != "" {
		u.RawQuery = "…"
	}
	u.Fragment = ""
	return u.String()
}

func (r *Repository) refuse(kind error, what, why, remedy string, cause error) error {
	code := diag.RepositoryUnusable
	if errors.Is(kind, repoerr.ErrDigest) || errors.Is(kind, repoerr.ErrManifest) {
		code = diag.BackupDamaged
	}
	return &repoerr.Error{Kind: kind, Code: code, URL: r.url, What: what, Why: why, Remedy: remedy, Cause: cause}
}
