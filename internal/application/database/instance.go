package database

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Instance is a data directory, from its initialisation on.
type Instance struct {
	Kind      string
	Directory string // "." for the top of the files, else such as "./18/docker"
	Mark      string // a digest of the identifier that the database drew at its initialisation
}

// MostIdentitySize is the size above which no file holds a database's identifier.
const MostIdentitySize = 256 << 10

// identity is where a kind keeps an identifier that its server never changes, and that every method copies.
type identity struct {
	kind  string
	file  string                                   // the pattern of the file's name
	below string                                   // the directory in the data directory in which it may lie
	read  func(name string, content []byte) []byte // returns nil where the file has no identifier
}

// identities are in their order of precedence: MariaDB leaves the auto.cnf of a MySQL that it has replaced.
var identities = []identity{
	{PostgreSQL, "pg_control", "global", systemIdentifier},
	{MariaDB, "aria_log_control", "", ariaUUID},
	{MySQL, "auto.cnf", "", serverUUID},
	{MongoDB, "collection-*.wt", "admin", versionCollection},
}

func systemIdentifier(_ string, content []byte) []byte {
	if len(content) < 8 {
		return nil
	}
	return content[:8]
}

func ariaUUID(_ string, content []byte) []byte {
	if len(content) < 20 || !bytes.HasPrefix(content, []byte("\xfe\xfe\x0c")) {
		return nil
	}
	return content[4:20]
}

var serverUUIDLine = regexp.MustCompile(`(?m)^server[-_]uuid\s*=\s*([0-9a-f-]{36})`)

func serverUUID(_ string, content []byte) []byte {
	if found := serverUUIDLine.FindSubmatch(content); found != nil {
		return found[1]
	}
	return nil
}

// versionCollection returns the random name of the file of admin.system.version, which is made once. The number in a
// name does not show that file: it begins at 0 with each start. The file is too small to be compressed. A young
// oplog has the same document, with the collection's name.
func versionCollection(name string, content []byte) []byte {
	if !bytes.Contains(content, []byte("_id\x00\x1c\x00\x00\x00featureCompatibilityVersion\x00")) || bytes.Contains(content, []byte("admin.")) {
		return nil
	}
	return []byte(name)
}

// identityOf returns the index of the identity that a file may hold, or -1.
func identityOf(file string) int {
	name := path.Base(file)
	return slices.IndexFunc(identities, func(i identity) bool {
		prefix, suffix, isPattern := strings.Cut(i.file, "*")
		fitsPattern := isPattern && strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
		return name == i.file || fitsPattern
	})
}

// MayIdentify reports whether InstanceFinder needs the content of a regular file.
func MayIdentify(file string, size int64) bool {
	return size <= MostIdentitySize && identityOf(file) >= 0
}

// HasInstances reports whether the kind's data directories have an identifier.
func (k Kind) HasInstances() bool {
	return slices.ContainsFunc(identities, func(i identity) bool { return i.kind == k.Name })
}

// InstanceFinder finds data directories by their files, so no server has to run. Its zero value is ready for use.
type InstanceFinder struct {
	marks map[string][][]string // by directory and index in identities
}

// Add notes a file for which MayIdentify holds. Its path is clean and relative.
func (f *InstanceFinder) Add(file string, content []byte) {
	at := identityOf(file)
	kind, dir := identities[at], path.Dir(file)
	identifier := kind.read(path.Base(file), content)
	if len(bytes.Trim(identifier, "\x00")) == 0 { // or it is not written yet
		return
	}
	if path.Base(dir) == kind.below {
		dir = path.Dir(dir)
	}
	if f.marks == nil {
		f.marks = map[string][][]string{}
	}
	if f.marks[dir] == nil {
		f.marks[dir] = make([][]string, len(identities))
	}
	sum := sha256.Sum256(append([]byte("requeen\x00"), identifier...))
	f.marks[dir][at] = append(f.marks[dir][at], hex.EncodeToString(sum[:6]))
}

// Instances returns the data directories, sorted. It leaves out one with several identifiers of its kind.
func (f *InstanceFinder) Instances() (list []Instance) {
	for _, dir := range slices.Sorted(maps.Keys(f.marks)) {
		at := slices.IndexFunc(f.marks[dir], func(marks []string) bool { return len(marks) > 0 })
		if marks := f.marks[dir][at]; len(marks) == 1 {
			list = append(list, Instance{Kind: identities[at].kind, Directory: strings.TrimSuffix("./"+dir, "/."), Mark: marks[0]})
		}
	}
	return list
}
