// Package layout defines the names in a backup repository: backup IDs, archives and the marker file. Storage backends
// use it to distinguish a repository from unrelated files.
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

// These are the fixed names in a repository, and the versions of the manifest format.
const (
	ManifestName      = "manifest.json"
	LockDir           = "lock"
	SharedImagesDir   = "images"
	RestoresDir       = "restored"
	UnencryptedSuffix = ".zst"
	encryptedSuffix   = ".zst.age"
	// BaseFormatVersion is the format version of manifests that refer to neither shared objects nor restic snapshots.
	BaseFormatVersion = 1
	// SharedImagesFormatVersion is the format version of manifests that refer to shared objects, which are Docker
	// images. A release that predates it would not find those objects, and would remove the backup as damaged.
	SharedImagesFormatVersion = 2
	// PerSourceResticFormatVersion is the format version of manifests that refer to a separate restic snapshot for each
	// source. Only earlier releases wrote such snapshots.
	PerSourceResticFormatVersion = 3
	// PerNodeResticFormatVersion is the format version of manifests in which a restic snapshot holds several sources of
	// a node. It is the highest version that this program reads.
	PerNodeResticFormatVersion = 4
	// ResticDirSuffix is appended to a cluster's label to form the name of the directory that holds its restic
	// repositories.
	ResticDirSuffix = ".restic"
	// WALDirSuffix is appended to a cluster's label to form the name of the directory that holds its databases' WAL.
	WALDirSuffix = ".wal"
)

// IsBesideCluster reports whether a directory at the top of a repository holds a cluster's restic repositories or its WAL.
func IsBesideCluster(name string) bool {
	return strings.HasSuffix(name, ResticDirSuffix) || strings.HasSuffix(name, WALDirSuffix)
}

// HasOnlySafeCharacters reports whether a name consists of letters, digits, '.', '_' and '-'. They are safe in a path on
// every file system, and need no escaping in a URL. It is called for each stored object, so it uses no regular expression.
func HasOnlySafeCharacters(name string) bool {
	for _, c := range []byte(name) {
		isAlphanumeric := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		if !isAlphanumeric && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return true
}

func checkName(kind, name string) error {
	if name == "" || len(name) > 128 || name[0] == '.' || name[0] == '-' || !HasOnlySafeCharacters(name) {
		return fmt.Errorf("%s %q can't be stored: only letters, digits, '.', '_' and '-' are allowed, "+
			"at most 128, and no leading '.' or '-'", kind, name)
	}
	return nil
}

// CheckClusterLabel returns an error if name can't be used as a cluster's label in a repository.
func CheckClusterLabel(name string) error {
	if err := checkName("cluster label", name); err != nil {
		return err
	}
	if strings.HasSuffix(name, ".tmp") {
		return fmt.Errorf("cluster label %q can't be stored: .tmp is the suffix of unfinished files", name)
	}
	return nil
}

// CheckObjectName returns an error unless name is a valid name for an archive of a backup, such as "swarm.tar" or
// "volume-pgdata.tar".
func CheckObjectName(name string) error {
	if err := checkName("object", name); err != nil {
		return err
	}
	if !strings.HasSuffix(name, ".tar") {
		return fmt.Errorf("object %q can't be stored: its name must end in .tar", name)
	}
	return nil
}

// StoredFileName returns the file name under which an archive is stored: name plus ".zst", or plus ".zst.age" if it is
// encrypted.
func StoredFileName(name string, plaintext bool) string {
	if plaintext {
		return name + UnencryptedSuffix
	}
	return name + encryptedSuffix
}

// NameWithoutSuffixes returns an archive's name without the suffixes for compression and encryption. A name without them is
// returned unchanged.
func NameWithoutSuffixes(stored string) string {
	return strings.TrimSuffix(strings.TrimSuffix(stored, ".age"), UnencryptedSuffix)
}

// IsStoredName reports whether name is a valid archive name with one of the suffixes that StoredFileName adds.
func IsStoredName(name string) bool {
	return CheckObjectName(NameWithoutSuffixes(name)) == nil &&
		(strings.HasSuffix(name, UnencryptedSuffix) || strings.HasSuffix(name, encryptedSuffix))
}

// TempFilePattern matches the names of temporary files that are still being written, or that a killed process has left
// behind.
var TempFilePattern = regexp.MustCompile(`\.[0-9a-f]+\.tmp$`)

var backupIDPattern = regexp.MustCompile(`^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}$`)

// NewBackupID returns a backup ID that consists of the time t and three random bytes. It panics if random fails, because an
// ID that might collide with another backup's must never be used.
func NewBackupID(t time.Time, random io.Reader) string {
	var b [3]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		panic("repository.NewID: no random bytes: " + err.Error())
	}
	return t.UTC().Format(state.IDTime) + "-" + hex.EncodeToString(b[:])
}

// ParseBackupIDTime returns the time that a backup ID encodes, or an error if id is not a valid backup ID.
func ParseBackupIDTime(id string) (time.Time, error) {
	if backupIDPattern.MatchString(id) {
		if t, err := time.Parse(state.IDTime, id[:len(state.IDTime)]); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a backup's ID: it must look like 20260131T235959Z-0a1b2c", id)
}

// IsBackupID reports whether name is a valid backup ID.
func IsBackupID(name string) bool {
	_, err := ParseBackupIDTime(name)
	return err == nil
}

// CheckIsRepositoryRoot returns an error if the directory that contains names is a cluster's or a backup's directory instead of a
// repository's root. Backups in such a nested repository would never be found. shown is the directory's URL, from which
// the error derives the right one.
func CheckIsRepositoryRoot(shown string, names []string) error {
	u, err := url.Parse(shown)
	if err != nil {
		return nil
	}
	u.Path = strings.TrimSuffix(u.Path, "/")
	switch {
	case IsBackupID(path.Base(u.Path)) && slices.Contains(names, ManifestName):
		u.Path = path.Dir(path.Dir(u.Path))
	case slices.ContainsFunc(names, IsBackupID):
		u.Path = path.Dir(u.Path)
	default:
		return nil
	}
	if u.Host != "" && u.Path == "/" { // the root of a bucket
		u.Path = ""
	}
	return &repoerr.Error{
		Kind: repoerr.ErrURL, Code: diag.RepositoryUnusable, URL: shown, What: "this is a directory within a repository",
		Why: "The URL must name the repository's top directory", Remedy: "use " + u.String(),
	}
}

// RootMarkerFileName is the name of the file that identifies a directory as the root of a repository. Users can create an empty
// one by hand to declare a new repository.
const RootMarkerFileName = ".requeen"

// Marker is the JSON content that requeen writes to the file RootMarkerFileName.
type Marker struct {
	FormatVersion int       `json:"format_version"`
	CreatedAt     time.Time `json:"created_at"`
	// NoConditionalWrites records that an object storage lacks the conditional writes which the lock requires, so that
	// later runs need not test for them again.
	NoConditionalWrites bool `json:"no_conditional_writes,omitempty"`
}

// Bytes returns the marker as JSON, with the current format version.
func (m Marker) Bytes() []byte {
	m.FormatVersion = BaseFormatVersion
	data, _ := json.MarshalIndent(m, "", "  ") // these types always encode
	return append(data, '\n')
}

// StorageProbeObjectName is the name of the temporary object that is written, and removed at once, to test what a
// storage supports.
const StorageProbeObjectName = ".requeen-probe"

// MarkerCreationShellCommand returns the shell command that creates dir and marks it as a repository.
func MarkerCreationShellCommand(dir string) string {
	return "mkdir -p " + words.Argument(dir) + " && touch " + words.Argument(filepath.Join(dir, RootMarkerFileName))
}
