package archive

import (
	"io"
	"sync"
)

// Listing lists an archive while it passes.
type Listing struct {
	src     io.Reader
	bytes   int64
	pipe    *io.PipeWriter
	once    sync.Once
	done    chan struct{}
	entries int64
	err     error
}

// NewListing lists the archive that is read from src, or written where src is nil.
func NewListing(src io.Reader) *Listing { return NewFileListing(src, nil) }

// NewFileListing is NewListing that calls visit with each regular file, from a goroutine of its own.
func NewFileListing(src io.Reader, visit func(e Entry, content io.Reader)) *Listing {
	r, w := io.Pipe()
	l := &Listing{src: src, pipe: w, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		l.entries, l.err = listTar(r, visit)
		_, _ = io.Copy(io.Discard, r)
	}()
	return l
}

// Read passes on what was read, once it was listed.
func (l *Listing) Read(p []byte) (int, error) {
	n, err := l.src.Read(p)
	l.bytes += int64(n)
	if _, failed := l.pipe.Write(p[:n]); failed != nil {
		return n, failed
	}
	return n, err
}

// End returns the count of an archive that was read to its end.
func (l *Listing) End() (entries, bytes int64, err error) {
	l.once.Do(func() { _ = l.pipe.Close() })
	<-l.done
	return l.entries, l.bytes, l.err
}

// GiveUp ends the listing of an archive that is not read to its end.
func (l *Listing) GiveUp() {
	l.once.Do(func() { _ = l.pipe.CloseWithError(io.ErrUnexpectedEOF) })
	<-l.done
}

// Write lists a part of an archive that has no reader.
func (l *Listing) Write(p []byte) (int, error) {
	l.bytes += int64(len(p))
	return l.pipe.Write(p)
}
