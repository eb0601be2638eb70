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

// DataDirectoryInstance identifies one initialisation of a database's data directory. Initialising the directory again creates a
// different instance.
type DataDirectoryInstance struct {
	Kind      string
	Directory string // Directory is "." for the root of the searched files, or a path such as "./18/docker".
	Mark      string // Mark is a digest of the identifier that the database generated when it was initialised.
}

// MaxIdentifierFileSize is the largest size, in bytes, of a file that can hold a database's identifier.
const MaxIdentifierFileSize = 256 << 10

// identifierFile describes the file in which a kind of database keeps an identifier that the server never changes and
// that every copy method preserves.
type identifierFile struct {
	kind string
	// namePattern is the file's base name, in which one "*" may stand for any text.
	namePattern string
	// subdirectory is the subdirectory of the data directory that may contain the file, or "" if there is none.
	subdirectory string
	// readIdentifier extracts the identifier from the file. It returns nil if the file holds no identifier.
	readIdentifier func(name string, content []byte) []byte
}

// identifierFiles lists the identifier files in order of precedence. The order matters because MariaDB keeps the
// auto.cnf of a MySQL server that it has replaced.
var identifierFiles = []identifierFile{
	{PostgreSQL, "pg_control", "global", readPostgreSQLSystemID},
	{MariaDB, "aria_log_control", "", readAriaUUID},
	{MySQL, "auto.cnf", "", readMySQLServerUUID},
	{MongoDB, "collection-*.wt", "admin", readMongoDBIdentifier},
}

func readPostgreSQLSystemID(_ string, content []byte) []byte {
	if len(content) < 8 {
		return nil
	}
	return content[:8]
}

func readAriaUUID(_ string, content []byte) []byte {
	if len(content) < 20 || !bytes.HasPrefix(content, []byte("\xfe\xfe\x0c")) {
		return nil
	}
	return content[4:20]
}

var serverUUIDLine = regexp.MustCompile(`(?m)^server[-_]uuid\s*=\s*([0-9a-f-]{36})`)

func readMySQLServerUUID(_ string, content []byte) []byte {
	if found := serverUUIDLine.FindSubmatch(content); found != nil {
		return found[1]
	}
	return nil
}

// readMongoDBIdentifier returns name if the file stores MongoDB's collection admin.system.version, and nil otherwise.
// MongoDB creates that file once, under a random name. The number in the name can't identify the file, because
// numbering restarts at 0 with each start, so the content is searched; the file is too small to be compressed. A new
// oplog contains the same document, but together with the collection's name.
func readMongoDBIdentifier(name string, content []byte) []byte {
	if !bytes.Contains(content, []byte("_id\x00\x1c\x00\x00\x00featureCompatibilityVersion\x00")) ||
		bytes.Contains(content, []byte("admin.")) {
		return nil
	}
	return []byte(name)
}

// identifierFileIndex returns the index of the entry in identifierFiles whose name pattern matches the file, or -1 if
// none matches.
func identifierFileIndex(file string) int {
	name := path.Base(file)
	return slices.IndexFunc(identifierFiles, func(i identifierFile) bool {
		prefix, suffix, isPattern := strings.Cut(i.namePattern, "*")
		fitsPattern := isPattern && strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
		return name == i.namePattern || fitsPattern
	})
}

// MayHoldInstanceID reports whether a regular file with this path and size may hold a database's identifier, so that
// InstanceFinder needs its content.
func MayHoldInstanceID(file string, size int64) bool {
	return size <= MaxIdentifierFileSize && identifierFileIndex(file) >= 0
}

// HasInstanceID reports whether data directories of this kind contain an identifier that InstanceFinder can read.
func (k Kind) HasInstanceID() bool {
	return slices.ContainsFunc(identifierFiles, func(i identifierFile) bool { return i.kind == k.Name })
}

// IdentifierPath returns the path of the file with the identifier, relative to the data directory. It returns "" if the kind
// has no such file, or if its name varies.
func (k Kind) IdentifierPath() string {
	for _, i := range identifierFiles {
		if i.kind == k.Name && !strings.Contains(i.namePattern, "*") {
			return path.Join(i.subdirectory, i.namePattern)
		}
	}
	return ""
}

// InstanceFinder identifies database data directories from their files alone, so no server has to run. The zero value
// is ready for use.
type InstanceFinder struct {
	// idDigestsByDirectory holds the digests of the identifiers, by data directory and then by index in identifierFiles.
	idDigestsByDirectory map[string][][]string
}

// AddFile records the identifier in a file's content, if there is one. MayHoldInstanceID must be true for the file, and the path
// must be clean and relative.
func (f *InstanceFinder) AddFile(file string, content []byte) {
	at := identifierFileIndex(file)
	kind, dir := identifierFiles[at], path.Dir(file)
	identifier := kind.readIdentifier(path.Base(file), content)
	if len(bytes.Trim(identifier, "\x00")) == 0 { // The file has no identifier, or the server has not written it yet.
		return
	}
	if path.Base(dir) == kind.subdirectory {
		dir = path.Dir(dir)
	}
	if f.idDigestsByDirectory == nil {
		f.idDigestsByDirectory = map[string][][]string{}
	}
	if f.idDigestsByDirectory[dir] == nil {
		f.idDigestsByDirectory[dir] = make([][]string, len(identifierFiles))
	}
	f.idDigestsByDirectory[dir][at] = append(f.idDigestsByDirectory[dir][at], instanceMark(identifier))
}

func instanceMark(identifier []byte) string {
	sum := sha256.Sum256(append([]byte("requeen\x00"), identifier...))
	return hex.EncodeToString(sum[:6])
}

// Instances returns the data directories that were found, sorted by path. It omits a directory that contains several
// identifiers of its kind.
func (f *InstanceFinder) Instances() (list []DataDirectoryInstance) {
	for _, dir := range slices.Sorted(maps.Keys(f.idDigestsByDirectory)) {
		at := slices.IndexFunc(f.idDigestsByDirectory[dir], func(marks []string) bool { return len(marks) > 0 })
		if marks := f.idDigestsByDirectory[dir][at]; len(marks) == 1 {
			list = append(list, DataDirectoryInstance{
				Kind:      identifierFiles[at].kind,
				Directory: strings.TrimSuffix("./"+dir, "/."),
				Mark:      marks[0],
			})
		}
	}
	return list
}
