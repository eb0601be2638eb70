package restic

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/requeen/requeen/internal/repository/store"
)

// restic reads a file only as a whole. The archives of images share most of their bytes, so they are read here, blob
// by blob. Each blob is compared with its ID.

// Streams says where the blobs of some streams in a snapshot lie. Several goroutines may use it.
type Streams struct {
	key   masterKey
	blobs map[string][]place // by folder
}

// Streams finds the streams in folders of a snapshot. The folder "" is its top.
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

// dataPlaces returns where some blobs lie. It reads the index a second time: the places of all data would take too much memory.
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

// blobs returns the IDs of a file's content.
func (n node) blobs() []string { return n.fields().blobs() }

// sealSize is what encryption adds to a blob.
const sealSize = 32

// size returns the number of a blob's plain bytes.
func (b indexBlob) size() int64 {
	if b.Uncompressed > 0 {
		return b.Uncompressed
	}
	return b.Length - sealSize
}

// Stream reads the archive in a folder.
type Stream struct {
	fetch   func(place) <-chan fetched
	done    <-chan struct{}
	cancel  context.CancelFunc
	left    []place          // the blobs after current
	coming  []<-chan fetched // of the first of left
	inARow  int              // blobs that were read since the last skip
	current []byte
}

type fetched struct {
	plain []byte
	err   error
}

// Open returns the archive in a folder. r is the repository of the snapshot.
func (s *Streams) Open(ctx context.Context, r Repository, folder string) (*Stream, error) {
	blobs := s.blobs[folder]
	if len(blobs) == 0 || slices.ContainsFunc(blobs, func(at place) bool { return !IsID(at.pack) }) {
		return nil, fmt.Errorf("%w: no index has all of %s/%s", ErrDamaged, folder, StreamName)
	}
	return r.stream(ctx, s.key, blobs, func(plain []byte) { swap(plain, plain) }), nil
}

// stream returns the content of blobs, each as convert leaves it.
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

// next makes the next blob the current one. The longer the reader has not skipped, the more blobs are fetched ahead.
func (s *Stream) next() error {
	s.inARow++
	for len(s.coming) < min(s.inARow, store.RequestsAtOnce, len(s.left)) {
		s.coming = append(s.coming, s.fetch(s.left[len(s.coming)]))
	}
	select {
	case f := <-s.coming[0]:
		if f.err != nil {
			s.coming = nil // a later call asks for the same blob
			return f.err
		}
		s.current, s.coming, s.left = f.plain, s.coming[1:], s.left[1:]
		return nil
	case <-s.done:
		return context.Canceled
	}
}

// Skip passes over bytes. It fetches no blob that lies wholly within them.
func (s *Stream) Skip(bytes int64) error {
	for bytes > int64(len(s.current)) {
		bytes, s.current, s.inARow = bytes-int64(len(s.current)), nil, 0
		switch {
		case len(s.left) == 0:
			return io.ErrUnexpectedEOF
		case s.left[0].size() <= bytes:
			bytes, s.left, s.coming = bytes-s.left[0].size(), s.left[1:], s.coming[min(1, len(s.coming)):]
		default:
			if err := s.next(); err != nil {
				return err
			}
		}
	}
	s.current = s.current[bytes:]
	return nil
}

// Close ends the requests that are under way.
func (s *Stream) Close() error {
	s.cancel()
	return nil
}
