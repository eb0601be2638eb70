package staging

import (
	"bufio"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Directory is one directory of a backup's tree. A listing has each after its parent.
type Directory struct {
	Path  string // relative to the top, which is "."
	Self  File
	Files []File   // all entries but directories
	Below []string // the names of the directories in it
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

// listingName is the file in the stage that has the listing of the last build, with its marks.
const listingName = "listing"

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

// savedListing returns the listing of the last build, or nil if that was of another version or did not end.
func savedListing(stage *os.Root, version string) []Directory {
	f, err := stage.Open(listingName)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	from, saved := gob.NewDecoder(bufio.NewReaderSize(f, bufferSize)), ""
	if from.Decode(&saved) != nil || saved != version {
		return nil
	}
	list, err := receiveListing(from)
	if err != nil {
		return nil
	}
	return list
}

func saveListing(stage *os.Root, version string, list []Directory) error {
	f, err := stage.Create(listingName)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(f, bufferSize)
	to := gob.NewEncoder(buffered)
	return errors.Join(to.Encode(version), sendListing(to, list), buffered.Flush(), f.Sync(), f.Close())
}
