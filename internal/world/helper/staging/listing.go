package staging

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Directory describes one directory of a backed-up tree. In a listing, each directory comes after its parent.
type Directory struct {
	Path  string   // Path is relative to the tree's root, which is ".".
	Self  File     // Self holds the directory's own metadata.
	Files []File   // Files lists all entries other than subdirectories.
	Below []string // Below lists the names of the subdirectories.
	// Subtree identifies the content of the directory and all that is below it. It is zero if any of these files has
	// hard links.
	Subtree Subtree
}

// Subtree identifies the content of a directory and its descendants. Directories is the number of listing entries that
// the subtree occupies.
type Subtree struct {
	ID          string
	Directories int
}

// File describes the metadata and content of a file, link or directory in the backup.
type File struct {
	Name       string
	Mode       fs.FileMode
	UID, GID   uint32
	Modified   time.Time
	Target     string // Target is the target of a symbolic link.
	Device     uint64 // Device is the device number of a device file.
	Attributes map[string][]byte
	Chunks     []Chunk
	// FirstName is set if this entry is an additional hard link to a file that comes earlier in the listing, and gives
	// that file's position.
	FirstName *Position

	// Verified is the fingerprint that the staged entry had when it was found to match the backup.
	Verified fingerprint

	// previousVersion is the entry from the previous build's listing if that differs from this one, and otherwise nil.
	previousVersion *File
}

// Position locates a file in a listing, by the index of its directory and its index in that directory's Files.
type Position struct{ Directory, File int }

// Chunk identifies one piece of a file's content, as restic has split it.
type Chunk struct {
	ID   ChunkID
	Size int64
}

// ChunkID is the SHA-256 digest of a chunk's content, as 32 raw bytes.
type ChunkID string

// ChunkIDOf returns the ID of the chunk that has the given content.
func ChunkIDOf(content []byte) ChunkID {
	sum := sha256.Sum256(content)
	return ChunkID(sum[:])
}

func (f *File) size() (sum int64) {
	for _, c := range f.Chunks {
		sum += c.Size
	}
	return sum
}

// fingerprint holds the status fields of a file that change whenever the file does.
type fingerprint struct {
	Inode                   uint64
	Size, Modified, Changed int64
}

func (b *stagedTreeBuild) fingerprintOf(st *unix.Stat_t) fingerprint {
	m := fingerprint{Size: st.Size, Modified: st.Mtim.Nano(), Changed: st.Ctim.Nano()}
	if b.isLocalFileSystem { // FUSE may report a different inode number each time.
		m.Inode = st.Ino
	}
	return m
}

// SavedListingFileName is the name of the file in the staging directory that holds the last build's listing, with the
// fingerprints of the verified files.
const SavedListingFileName = "listing"

// sendListing encodes a listing one directory at a time, so that no buffer has to hold all of it.
func sendListing(to *gob.Encoder, list []Directory) error {
	err := to.Encode(len(list))
	for i := 0; i < len(list) && err == nil; i++ {
		err = to.Encode(&list[i])
	}
	return err
}

func receiveListing(from *gob.Decoder) (list []Directory, err error) {
	var count int
	for err = from.Decode(&count); len(list) < count && err == nil; {
		list = append(list, Directory{})
		err = from.Decode(&list[len(list)-1])
	}
	return list, err
}

// readSavedListing returns the listing that the last complete build has saved, and its version. It returns nil if there
// is no readable listing.
func readSavedListing(stage *os.Root) (list []Directory, version string) {
	f, err := stage.Open(SavedListingFileName)
	if err != nil {
		return nil, ""
	}
	defer func() { _ = f.Close() }()
	from := gob.NewDecoder(bufio.NewReaderSize(f, bufferSize))
	if err = from.Decode(&version); err == nil {
		list, err = receiveListing(from)
	}
	if err != nil {
		return nil, ""
	}
	return list, version
}

// loadListing returns the listing of the requested version, and asks requeen for it unless the saved listing has that
// version. Unchanged subtrees and the fingerprints of verified files are taken from the saved listing.
func (b *stagedTreeBuild) loadListing() ([]Directory, error) {
	saved, version := readSavedListing(b.stagingRoot)
	if saved != nil && version == b.Version {
		return saved, nil
	}
	known, positions := map[string]Subtree{}, map[string]int{}
	for i, d := range saved {
		known[d.Path], positions[d.Path] = d.Subtree, i
	}
	if err := b.requeen.send(helperMessage{NeedsListing: true, Known: known}); err != nil {
		return nil, err
	}
	list, err := b.requeen.receiveCompressedListing()
	for i := 0; i < len(list); i++ {
		d := list[i]
		if at, isSaved := positions[d.Path]; d.Subtree.ID != "" && d.Subtree == known[d.Path] {
			saved[at].Self = d.Self
			i += copy(list[i:], saved[at:at+d.Subtree.Directories]) - 1
		} else if isSaved {
			inheritFingerprints(d.Files, saved[at].Files)
		}
	}
	return list, err
}

// inheritFingerprints compares two versions of a directory's files, both sorted by name. An unchanged file inherits its
// earlier fingerprint, and a changed file gets a pointer to its earlier version.
func inheritFingerprints(files, earlier []File) {
	for i := range files {
		f := &files[i]
		at, isFound := slices.BinarySearchFunc(earlier, f.Name, func(e File, name string) int {
			return strings.Compare(e.Name, name)
		})
		if !isFound {
			continue
		}
		if f.FirstName == nil && f.equals(&earlier[at]) {
			f.Verified = earlier[at].Verified
		} else {
			f.previousVersion = &earlier[at]
		}
	}
}

func (f *File) equals(o *File) bool {
	hasSameStatus := f.Mode == o.Mode && f.UID == o.UID && f.GID == o.GID && f.Modified.Equal(o.Modified)
	hasSameContent := f.Target == o.Target && f.Device == o.Device && slices.Equal(f.Chunks, o.Chunks)
	return hasSameStatus && hasSameContent && maps.EqualFunc(f.Attributes, o.Attributes, bytes.Equal)
}

// previousChunksByOffset returns the chunks that the staged file still has from its earlier version, keyed by offset.
// It returns nil if there is no earlier version.
func (f *File) previousChunksByOffset() map[int64]Chunk {
	if f.previousVersion == nil {
		return nil
	}
	chunks := map[int64]Chunk{}
	offset := int64(0)
	for _, c := range f.previousVersion.Chunks {
		chunks[offset] = c
		offset += c.Size
	}
	return chunks
}

func saveListing(stage *os.Root, version string, list []Directory) error {
	f, err := stage.Create(SavedListingFileName)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(f, bufferSize)
	to := gob.NewEncoder(buffered)
	return errors.Join(to.Encode(version), sendListing(to, list), buffered.Flush(), f.Sync(), f.Close())
}
