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

// Streams holds the blob locations of the tar streams in some folders of a snapshot. It is safe for concurrent use.
type Streams struct {
	key   masterKey
	blobs map[string][]place // keyed by folder
}

// Streams locates the blobs of the tar stream in each of a snapshot's folders. The folder "" is the snapshot's root.
func (r Repository) Streams(ctx context.Context, snapshot string, folders []string) (*Streams, error) {
	w := &composer{trees: trees{Repository: r}, tops: map[string]directory{}}
	if err := w.readKey(ctx); err != nil {
		return nil, err
	}
	if err := w.readIndex(ctx); err != nil {
		return nil, err
	}
	content, all := map[string][]string{}, []string{}
	for _, folder := range folders {
		dir, err := w.directoryOf(ctx, snapshot, folder)
		if err != nil {
			return nil, err
		}
		content[folder] = dir[StreamName].blobs()
		all = append(all, content[folder]...)
	}
	places, err := w.dataPlaces(ctx, all)
	s := &Streams{key: w.key, blobs: map[string][]place{}}
	for folder, ids := range content {
		for _, id := range ids {
			s.blobs[folder] = append(s.blobs[folder], places[id])
		}
	}
	return s, err
}

// dataPlaces returns the locations of the given data blobs, and the zero value for a blob that no index lists. It reads
// the index again, because keeping the locations of all data blobs would take too much memory.
func (t *trees) dataPlaces(ctx context.Context, ids []string) (map[string]place, error) {
	places := map[string]place{}
	for _, id := range ids {
		places[id] = place{}
	}
	return places, t.eachBlob(ctx, func(at place) {
		if _, isWanted := places[at.ID]; isWanted && at.Type != treeBlob {
			places[at.ID] = at
		}
	})
}

// blobs returns the IDs of the data blobs that make up a file's content, in order.
func (n node) blobs() []string { return n.fields().blobs() }

// sealSize is the number of bytes that encryption adds to a blob, for the nonce and the authentication tag.
const sealSize = 32

// size returns the blob's size after decryption and decompression.
func (b indexBlob) size() int64 {
	if b.Uncompressed > 0 {
		return b.Uncompressed
	}
	return b.Length - sealSize
}

// Stream reads the content of a sequence of blobs. It prefetches blobs, and can skip some without downloading them.
type Stream struct {
	fetch   func(place) <-chan fetched
	done    <-chan struct{}
	cancel  context.CancelFunc
	left    []place          // the blobs that follow the current one
	coming  []<-chan fetched // the running downloads of the first remaining blobs
	inARow  int              // the number of blobs read since the last skip
	current []byte           // the unread part of the current blob
}

type fetched struct {
	plain []byte
	err   error
}

// Open returns a reader of the tar archive in a folder. r must be the repository that holds the snapshot.
func (s *Streams) Open(ctx context.Context, r Repository, folder string) (*Stream, error) {
	blobs := s.blobs[folder]
	if len(blobs) == 0 || slices.ContainsFunc(blobs, func(at place) bool { return !IsID(at.pack) }) {
		return nil, fmt.Errorf("%w: no index has all of %s/%s", ErrDamaged, folder, StreamName)
	}
	return r.stream(ctx, s.key, blobs, func(plain []byte) { swap(plain, plain) }), nil
}

// stream returns a reader of the concatenated blobs. convert may change each blob's content in place.
func (r Repository) stream(ctx context.Context, key masterKey, blobs []place, convert func([]byte)) *Stream {
	ctx, cancel := context.WithCancel(ctx)
	return &Stream{left: blobs, done: ctx.Done(), cancel: cancel, fetch: func(at place) <-chan fetched {
		result := make(chan fetched, 1)
		go func() {
			plain, err := r.readBlob(ctx, key, at)
			convert(plain)
			result <- fetched{plain, err}
		}()
		return result
	}}
}

// readBlob downloads a single blob, and returns its verified plaintext.
func (r Repository) readBlob(ctx context.Context, key masterKey, at place) ([]byte, error) {
	in, _, err := r.Store.OpenRange(ctx, r.key(dataDir, at.pack), at.Offset, at.Length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	sealed := make([]byte, min(max(at.Length, 0), packSize))
	if _, err := io.ReadFull(in, sealed); err != nil {
		return nil, fmt.Errorf("the pack %.8s can't be read: %w", at.pack, err)
	}
	return key.openBlob(at.indexBlob, sealed)
}

func (s *Stream) Read(p []byte) (int, error) {
	for len(s.current) == 0 {
		if len(s.left) == 0 {
			return 0, io.EOF
		}
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.current)
	s.current = s.current[n:]
	return n, nil
}

// next makes the next blob the current one. It prefetches more blobs the longer the caller has read without skipping.
func (s *Stream) next() error {
	s.inARow++
	for len(s.coming) < min(s.inARow, store.RequestsAtOnce, len(s.left)) {
		s.coming = append(s.coming, s.fetch(s.left[len(s.coming)]))
	}
	select {
	case f := <-s.coming[0]:
		if f.err != nil {
			s.coming = nil // a later call fetches the same blob again
			return f.err
		}
		s.current = f.plain
		s.coming, s.left = s.coming[1:], s.left[1:]
		return nil
	case <-s.done:
		return context.Canceled
	}
}

// Skip discards the given number of bytes. It does not download blobs that lie entirely within them.
func (s *Stream) Skip(bytes int64) error {
	for bytes > int64(len(s.current)) {
		bytes -= int64(len(s.current))
		s.current = nil
		s.inARow = 0
		switch {
		case len(s.left) == 0:
			return io.ErrUnexpectedEOF
		case s.left[0].size() <= bytes:
			bytes -= s.left[0].size()
			s.left = s.left[1:]
			s.coming = s.coming[min(1, len(s.coming)):]
		default:
			if err := s.next(); err != nil {
				return err
			}
		}
	}
	s.current = s.current[bytes:]
	return nil
}

// Close cancels the running downloads.
func (s *Stream) Close() error {
	s.cancel()
	return nil
}
