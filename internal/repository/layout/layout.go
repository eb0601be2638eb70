// Package layout holds the names in a repository: backup IDs, archives and the marker. Storages use
// it to tell a repository from what lies beside it.
package layout

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// The fixed names in a repository, and the versions of its format.
const (
	ManifestName = "manifest.json"
	LockDir      = "lock"
	SharedDir    = "images"
	PlainSuffix  = ".zst"
	cipherSuffix = ".zst.age"
	// FormatVersion is the version of manifests that name no shared object.
	FormatVersion = 1
	// SharedFormat is the version of those that do. An
	// earlier release would miss their objects, and remove such a backup as a damaged one.
	SharedFormat = 2
	// ResticFormat is the version of those that name a snapshot for each source, which earlier releases wrote.
	ResticFormat = 3
	// NodeFormat is the version of those that name a snapshot of a node's sources, and the highest that this program reads.
	NodeFormat = 4
	// ResticSuffix follows a cluster's label in the name of the directory that holds its restic repositories.
	ResticSuffix = ".restic"
)

// names are what a cluster's label and an object's name may be: a part of a
// path on every file system, and of a URL without escapes.
var names = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,127}$`)

func checkName(kind, name string) error {
	if !names.MatchString(name) {
		return fmt.Errorf("%s %q can't be stored: only letters, digits, '.', '_' and '-' are allowed, at most 128, and no leading '.' or '-'", kind, name)
	}
	return nil
}

// CheckCluster accepts a cluster's label.
func CheckCluster(name string) error {
	if err := checkName("cluster label", name); err != nil {
		return err
	}
	if strings.HasSuffix(name, ".tmp") {
		return fmt.Errorf("cluster label %q can't be stored: .tmp is the ending of unfinished files", name)
	}
	return nil
}

// CheckObject accepts the name that Put takes: "swarm.tar", "volume-pgdata.tar".
func CheckObject(name string) error {
	if err := checkName("object", name); err != nil {
		return err
	}
	if !strings.HasSuffix(name, ".tar") {
		return fmt.Errorf("object %q can't be stored: its name must end in .tar", name)
	}
	return nil
}

// StoredName is an object's name in the repository.
func StoredName(name string, plaintext bool) string {
	if plaintext {
		return name + PlainSuffix
	}
	return name + cipherSuffix
}

// PlainName is the name that Put took, of a stored name or of itself.
func PlainName(stored string) string {
	return strings.TrimSuffix(strings.TrimSuffix(stored, ".age"), PlainSuffix)
}

// IsStoredName reports whether StoredName could have returned a name.
func IsStoredName(name string) bool {
	return CheckObject(PlainName(name)) == nil &&
		(strings.HasSuffix(name, PlainSuffix) || strings.HasSuffix(name, cipherSuffix))
}

// Unfinished matches the names of files that are being written; a
// process that was killed leaves them.
var Unfinished = regexp.MustCompile(`\.[0-9a-f]+\.tmp$`)

var idForm = regexp.MustCompile(`^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}$`)

// NewID makes a backup's ID of its time and three random bytes. It panics when
// random gives none: an ID that could be another backup's must never be used.
func NewID(t time.Time, random io.Reader) string {
	var b [3]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		panic("repository.NewID: no random bytes: " + err.Error())
	}
	return t.UTC().Format(state.IDTime) + "-" + hex.EncodeToString(b[:])
}

// ParseID tells the time in a backup's ID.
func ParseID(id string) (time.Time, error) {
	if idForm.MatchString(id) {
		if t, err := time.Parse(state.IDTime, id[:len(state.IDTime)]); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a backup's ID: it must look like 20260131T235959Z-0a1b2c", id)
}

// IsBackup reports whether a name is a backup's ID.
func IsBackup(name string) bool {
	_, err := ParseID(name)
	return err == nil
}

// CheckTop is an error where the names are those in a directory within a repository: a repository in
// a repository would hold backups that nobody finds.
func CheckTop(shown string, names []string) error {
	u, err := url.Parse(shown)
	if err != nil {
		return nil
	}
	u.Path = strings.TrimSuffix(u.Path, "/")
	switch {
	case IsBackup(path.Base(u.Path)) && slices.Contains(names, ManifestName):
		u.Path = path.Dir(path.Dir(u.Path))
	case slices.ContainsFunc(names, IsBackup):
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

// MarkerName is the object at the top of a repository that says that it is one. An empty
// one, made by hand, serves: it says that a directory is to be a repository from now on.
const MarkerName = ".requeen"

// Marker is what requeen writes into it.
type Marker struct {
	FormatVersion int       `json:"format_version"`
	CreatedAt     time.Time `json:"created_at"`
	// NoConditionalWrites tells of an object storage that it can't hold the lock, so that
	// nobody has to try again.
	NoConditionalWrites bool `json:"no_conditional_writes,omitempty"`
}

// Bytes returns the marker as it is stored.
func (m Marker) Bytes() []byte {
	m.FormatVersion = FormatVersion
	data, _ := json.MarshalIndent(m, "", "  ") // of these types it never fails
	return append(data, '\n')
}

// ProbeName is the object by which is found out what a storage can store. It is gone again at once.
const ProbeName = ".requeen-probe"

// TouchCommand is what to type so that a directory is taken for a repository.
func TouchCommand(dir string) string {
	return "mkdir -p " + words.Argument(dir) + " && touch " + words.Argument(filepath.Join(dir, MarkerName))
}
