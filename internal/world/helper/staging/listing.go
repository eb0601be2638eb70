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

// Directory is one directory of a backup's tree. A listing has each after its parent.
type Directory struct {
	Path  string // relative to the top, which is "."
	Self  File
	Files []File   // all entries but directories
	Below []string // the names of the directories in it
	// Subtree is zero where a file in or below the directory has hard links.
	Subtree Subtree
}

// Subtree identifies the content of a directory, and counts the entries of the listing that have it.
type Subtree struct {
	ID          string
	Directories int
}

// File is an entry as the backup has it.
type File struct {
	Name       string
	Mode       fs.FileMode
	UID, GID   uint32
	Modified   time.Time
	Target     string // of a symbolic link
	Device     uint64 // of a device file
	Attributes map[string][]byte
	Chunks     []Chunk
	// FirstName is set for each further name of a file with hard links.
	FirstName *Position

	// Verified is the state in which the stage's entry was found to be right.
	Verified mark

	// earlier is the entry as an earlier version had it, where that differs.
	earlier *File
}

// Position is the place of a file in a listing.
type Position struct{ Directory, File int }

// Chunk is a piece of a file.
type Chunk struct {
	ID   ChunkID
	Size int64
}

// ChunkID is the SHA-256 digest of a chunk, as 32 bytes.
type ChunkID string

// IDOf returns the ID of a chunk.
func IDOf(content []byte) ChunkID {
	sum := sha256.Sum256(content)
	return ChunkID(sum[:])
}

func (f *File) size() (sum int64) {
	for _, c := range f.Chunks {
		sum += c.Size
	}
	return sum
}

// mark differs after each change of an entry.
type mark struct {
	Inode                   uint64
	Size, Modified, Changed int64
}

func (b *build) markOf(st *unix.Stat_t) mark {
	m := mark{Size: st.Size, Modified: st.Mtim.Nano(), Changed: st.Ctim.Nano()}
	if b.isLocal { // FUSE may show another inode each time
		m.Inode = st.Ino
	}
	return m
}

// ListingName is the file in the stage that has the listing of the last build, with its marks.
const ListingName = "listing"

// sendListing encodes one directory at a time, so that no buffer holds the whole listing.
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

// savedListing returns the listing of the last build that has ended, or nil.
func savedListing(stage *os.Root) (list []Directory, version string) {
	f, err := stage.Open(ListingName)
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

// loadListing returns the listing of the requested version. Unchanged directories and marks come from the last build.
func (b *build) loadListing() ([]Directory, error) {
	saved, version := savedListing(b.stage)
	if saved != nil && version == b.Version {
		return saved, nil
	}
	known, positions := map[string]Subtree{}, map[string]int{}
	for i, d := range saved {
		known[d.Path], positions[d.Path] = d.Subtree, i
	}
	if err := b.peer.send(message{NeedsListing: true, Known: known}); err != nil {
		return nil, err
	}
	list, err := receiveListing(b.peer.from)
	for i := 0; i < len(list); i++ {
		d := list[i]
		if at, isSaved := positions[d.Path]; d.Subtree.ID != "" && d.Subtree == known[d.Path] {
			saved[at].Self = d.Self
			i += copy(list[i:], saved[at:at+d.Subtree.Directories]) - 1
		} else if isSaved {
			inheritMarks(d.Files, saved[at].Files)
		}
	}
	return list, err
}

// inheritMarks compares two versions of a directory's files, which are sorted by name.
func inheritMarks(files, earlier []File) {
	for i := range files {
		f := &files[i]
		at, isFound := slices.BinarySearchFunc(earlier, f.Name, func(e File, name string) int { return strings.Compare(e.Name, name) })
		if isFound && f.FirstName == nil && f.equals(&earlier[at]) {
			f.Verified = earlier[at].Verified
		} else if isFound {
			f.earlier = &earlier[at]
		}
	}
}

func (f *File) equals(o *File) bool {
	hasSameStatus := f.Mode == o.Mode && f.UID == o.UID && f.GID == o.GID && f.Modified.Equal(o.Modified)
	hasSameContent := f.Target == o.Target && f.Device == o.Device && slices.Equal(f.Chunks, o.Chunks)
	return hasSameStatus && hasSameContent && maps.EqualFunc(f.Attributes, o.Attributes, bytes.Equal)
}

// earlierChunks returns the chunks that the stage's file is known to have, by their offsets.
func (f *File) earlierChunks() map[int64]Chunk {
	if f.earlier == nil {
		return nil
	}
	chunks, offset := map[int64]Chunk{}, int64(0)
	for _, c := range f.earlier.Chunks {
		chunks[offset], offset = c, offset+c.Size
	}
	return chunks
}

func saveListing(stage *os.Root, version string, list []Directory) error {
	f, err := stage.Create(ListingName)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(f, bufferSize)
	to := gob.NewEncoder(buffered)
	return errors.Join(to.Encode(version), sendListing(to, list), buffered.Flush(), f.Sync(), f.Close())
}
