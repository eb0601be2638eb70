package restic

import (
	"bytes"
	"cmp"
	"context"
	"path"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/world/helper/packs"
)

const (
	// maxQueuedFileBytes is the size of the largest file that an UploadQueue takes, and maxQueuedBytes that of all its files.
	maxQueuedFileBytes = packs.MaxHeldBytes
	maxQueuedBytes     = 4 << 20
)

// UploadQueue stores the small files of one backup in the background, so that neither restic nor the next phase waits
// for the storage. Readers of the repository see a queued file at once. An index is written only after the earlier packs
// are verified, and a snapshot only after the earlier indexes are written, so the storage never has a dangling reference.
// After a failure it stores nothing more. The methods accept a nil queue, which takes no file.
type UploadQueue struct {
	ctx     context.Context
	running sync.WaitGroup

	mu    sync.Mutex
	files []*queuedFile
	bytes int64
	err   error
}

type queuedFile struct {
	dir, id string
	content []byte
	usable  chan struct{} // closed when later files may refer to this one, or it has failed
}

// NewUploadQueue returns a queue whose uploads end with ctx. The caller must call Flush before it releases the lock.
func NewUploadQueue(ctx context.Context) *UploadQueue { return &UploadQueue{ctx: ctx} }

// reserve reports whether the queue takes a file of a size, which is negative if it is unknown.
func (q *UploadQueue) reserve(size int64) bool {
	if q == nil || size < 0 || size > maxQueuedFileBytes {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes+size > maxQueuedBytes {
		return false
	}
	q.bytes += size
	return true
}

func (q *UploadQueue) snapshot() ([]*queuedFile, error) {
	if q == nil {
		return nil, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.files, q.err
}

func (q *UploadQueue) fail(err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.err = cmp.Or(q.err, err)
}

// referenceOrder lists the directories so that each one's files refer only to those of the earlier ones.
var referenceOrder = []string{dataDir, indexDir, snapshotsDir}

// awaitReferencedBy waits for those of the files to which a file in dir may refer, and returns the queue's failure.
func (q *UploadQueue) awaitReferencedBy(dir string, files []*queuedFile) error {
	for _, f := range files {
		if slices.Index(referenceOrder, f.dir) < slices.Index(referenceOrder, dir) {
			<-f.usable
		}
	}
	_, err := q.snapshot()
	return err
}

// add begins to store a file, for which memory is reserved.
func (q *UploadQueue) add(s *server, dir, id string, content []byte) {
	f := &queuedFile{dir: dir, id: id, content: content, usable: make(chan struct{})}
	q.mu.Lock()
	defer q.mu.Unlock()
	earlier := q.files
	q.files = append(q.files, f)
	q.running.Go(func() {
		readBack, err := q.store(s, f, earlier)
		q.fail(err)
		close(f.usable)
		if err == nil && readBack != nil {
			q.fail(readBack())
		}
	})
}

// store makes a file durable. It verifies a pack, and returns the function that verifies any other file.
func (q *UploadQueue) store(s *server, f *queuedFile, earlier []*queuedFile) (readBack func() error, err error) {
	if err := q.awaitReferencedBy(f.dir, earlier); err != nil {
		return nil, err
	}
	if f.dir == dataDir {
		_, err = s.putPack(q.ctx, f.id, bytes.NewReader(f.content), int64(len(f.content)))
	} else {
		_, readBack, err = s.writeFile(q.ctx, f.dir, f.id, bytes.NewReader(f.content))
	}
	if err != nil {
		return nil, err
	}
	return readBack, s.Store.SyncDirectory(q.ctx, path.Dir(s.fileKey(f.dir, f.id))+"/")
}

// content returns a queued file, or nil.
func (q *UploadQueue) content(dir, id string) []byte {
	files, _ := q.snapshot()
	for _, f := range files {
		if f.dir == dir && f.id == id {
			return f.content
		}
	}
	return nil
}

// appendQueued adds the queued files of a directory to its listing.
func (q *UploadQueue) appendQueued(list []fileEntry, dir string) []fileEntry {
	files, _ := q.snapshot()
	for _, f := range files {
		if entry := (fileEntry{Name: f.id, Size: int64(len(f.content))}); f.dir == dir && !slices.Contains(list, entry) {
			list = append(list, entry)
		}
	}
	return list
}

// AwaitWritten waits until all files are durable. Some may still be read back.
func (q *UploadQueue) AwaitWritten() error {
	files, _ := q.snapshot()
	for _, f := range files {
		<-f.usable
	}
	_, err := q.snapshot()
	return err
}

// Flush waits until all files are durable and verified, and returns the first failure. No file may be added meanwhile.
func (q *UploadQueue) Flush() error {
	if q == nil {
		return nil
	}
	q.running.Wait()
	_, err := q.snapshot()
	return err
}
