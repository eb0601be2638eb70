package restic

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/requeen/requeen/internal/repository/store"
)

// The restic program can only read a file as a whole. The archives of Docker images share most of their bytes, so this
// file reads them blob by blob, which lets a reader skip parts. Each blob is verified against its ID.

// StreamIndex holds the blob locations of the tar streams in some folders of a snapshot. It is safe for concurrent use.
type StreamIndex struct {
	key           masterKey
	blobsByFolder map[string][]blobLocation
}

// LocateStreams locates the blobs of the tar stream in each of a snapshot's folders. The folder "" is the snapshot's
// root.
func (r Repository) LocateStreams(ctx context.Context, snapshot string, folders []string) (*StreamIndex, error) {
	w := &snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}}
	if err := w.loadMasterKey(ctx); err != nil {
		return nil, err
	}
	if err := w.loadTreeLocations(ctx); err != nil {
		return nil, err
	}
	content, all := map[string][]string{}, []string{}
	for _, folder := range folders {
		dir, err := w.readTopLevelDirectory(ctx, snapshot, folder)
		if err != nil {
			return nil, err
		}
		content[folder] = dir[StreamFileName].blobIDs()
		all = append(all, content[folder]...)
	}
	places, err := w.locateDataBlobs(ctx, all)
	s := &StreamIndex{key: w.masterKey, blobsByFolder: map[string][]blobLocation{}}
	for folder, ids := range content {
		for _, id := range ids {
			s.blobsByFolder[folder] = append(s.blobsByFolder[folder], places[id])
		}
	}
	return s, err
}

// locateDataBlobs returns the locations of the given data blobs, and the zero value for a blob that no index lists. It
// reads the index again, because keeping the locations of all data blobs would take too much memory.
func (t *treeStore) locateDataBlobs(ctx context.Context, ids []string) (map[string]blobLocation, error) {
	places := map[string]blobLocation{}
	for _, id := range ids {
		places[id] = blobLocation{}
	}
	return places, t.forEachIndexedBlob(ctx, func(at blobLocation) {
		if _, isWanted := places[at.ID]; isWanted && at.Type != treeBlobType {
			places[at.ID] = at
		}
	})
}

// blobIDs returns the IDs of the data blobs that make up a file's content, in order.
func (n rawNode) blobIDs() []string { return n.fields().blobIDs() }

// encryptionOverheadBytes is the number of bytes that encryption adds to a blob, for the nonce and the authentication
// tag.
const encryptionOverheadBytes = 32

// plaintextSize returns the blob's size after decryption and decompression.
func (b indexBlob) plaintextSize() int64 {
	if b.Uncompressed > 0 {
		return b.Uncompressed
	}
	return b.Length - encryptionOverheadBytes
}

// BlobStream reads the content of a sequence of blobs. It prefetches blobs, and can skip some without downloading them.
type BlobStream struct {
	fetch          func(blobLocation) <-chan fetchResult
	done           <-chan struct{}
	cancel         context.CancelFunc
	remainingBlobs []blobLocation       // the blobs that follow the current one
	pendingFetches []<-chan fetchResult // the running downloads of the first remaining blobs
	blobsSinceSkip int                  // the number of blobs read since the last skip
	unreadBytes    []byte               // the unread part of the current blob
}

type fetchResult struct {
	plain []byte
	err   error
}

// OpenFolderTar returns a reader of the tar archive in a folder. r must be the repository that holds the snapshot.
func (s *StreamIndex) OpenFolderTar(ctx context.Context, r Repository, folder string) (*BlobStream, error) {
	blobs := s.blobsByFolder[folder]
	if len(blobs) == 0 || slices.ContainsFunc(blobs, func(at blobLocation) bool { return !IsID(at.packID) }) {
		return nil, fmt.Errorf("%w: no index has all of %s/%s", ErrDamaged, folder, StreamFileName)
	}
	return r.openBlobStream(ctx, s.key, blobs, func(plain []byte) { swapZeroBytes(plain, plain) }), nil
}

// openBlobStream returns a reader of the concatenated blobs. convert may change each blob's content in place.
func (r Repository) openBlobStream(ctx context.Context, key masterKey, blobs []blobLocation, convert func([]byte)) *BlobStream {
	ctx, cancel := context.WithCancel(ctx)
	return &BlobStream{remainingBlobs: blobs, done: ctx.Done(), cancel: cancel, fetch: func(at blobLocation) <-chan fetchResult {
		result := make(chan fetchResult, 1)
		go func() {
			plain, err := r.readBlob(ctx, key, at)
			convert(plain)
			result <- fetchResult{plain, err}
		}()
		return result
	}}
}

// readBlob downloads a single blob, and returns its verified plaintext.
func (r Repository) readBlob(ctx context.Context, key masterKey, at blobLocation) ([]byte, error) {
	sealed, err := r.readEncryptedBlob(ctx, at)
	if err != nil {
		return nil, err
	}
	return key.decryptBlob(at.indexBlob, sealed)
}

// readEncryptedBlob downloads a single blob, and returns it as it is stored.
func (r Repository) readEncryptedBlob(ctx context.Context, at blobLocation) ([]byte, error) {
	in, _, err := r.Store.OpenRange(ctx, r.fileKey(dataDir, at.packID), at.Offset, at.Length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	sealed := make([]byte, min(max(at.Length, 0), targetPackSize))
	if _, err := io.ReadFull(in, sealed); err != nil {
		return nil, fmt.Errorf("the pack %.8s can't be read: %w", at.packID, err)
	}
	return sealed, nil
}

func (s *BlobStream) Read(p []byte) (int, error) {
	for len(s.unreadBytes) == 0 {
		if len(s.remainingBlobs) == 0 {
			return 0, io.EOF
		}
		if err := s.loadNextBlob(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.unreadBytes)
	s.unreadBytes = s.unreadBytes[n:]
	return n, nil
}

// loadNextBlob makes the next blob the current one. It prefetches more blobs the longer the caller has read without
// skipping.
func (s *BlobStream) loadNextBlob() error {
	s.blobsSinceSkip++
	for len(s.pendingFetches) < min(s.blobsSinceSkip, store.MaxConcurrentReads, len(s.remainingBlobs)) {
		s.pendingFetches = append(s.pendingFetches, s.fetch(s.remainingBlobs[len(s.pendingFetches)]))
	}
	select {
	case f := <-s.pendingFetches[0]:
		if f.err != nil {
			s.pendingFetches = nil // a later call fetches the same blob again
			return f.err
		}
		s.unreadBytes = f.plain
		s.pendingFetches, s.remainingBlobs = s.pendingFetches[1:], s.remainingBlobs[1:]
		return nil
	case <-s.done:
		return context.Canceled
	}
}

// Skip discards the given number of bytes. It does not download blobs that lie entirely within them.
func (s *BlobStream) Skip(bytes int64) error {
	for bytes > int64(len(s.unreadBytes)) {
		bytes -= int64(len(s.unreadBytes))
		s.unreadBytes = nil
		s.blobsSinceSkip = 0
		switch {
		case len(s.remainingBlobs) == 0:
			return io.ErrUnexpectedEOF
		case s.remainingBlobs[0].plaintextSize() <= bytes:
			bytes -= s.remainingBlobs[0].plaintextSize()
			s.remainingBlobs = s.remainingBlobs[1:]
			s.pendingFetches = s.pendingFetches[min(1, len(s.pendingFetches)):]
		default:
			if err := s.loadNextBlob(); err != nil {
				return err
			}
		}
	}
	s.unreadBytes = s.unreadBytes[bytes:]
	return nil
}

// Close cancels the running downloads.
func (s *BlobStream) Close() error {
	s.cancel()
	return nil
}
