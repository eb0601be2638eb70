package archive

import (
	"io"
	"sync"
)

// TarValidator validates a tar archive, and counts its entries and bytes, while the archive is read through it or written to
// it.
type TarValidator struct {
	src     io.Reader
	bytes   int64
	pipe    *io.PipeWriter
	once    sync.Once
	done    chan struct{}
	entries int64
	err     error
}

// NewTarValidator returns a TarValidator of the archive that is read from src. If src is nil, the archive must be passed to Write
// instead.
func NewTarValidator(src io.Reader) *TarValidator { return NewTarValidatorWithVisitor(src, nil) }

// NewTarValidatorWithVisitor is like NewTarValidator, but also calls visit for each regular file. The calls come from a separate
// goroutine.
func NewTarValidatorWithVisitor(src io.Reader, visit func(e Entry, content io.Reader)) *TarValidator {
	r, w := io.Pipe()
	l := &TarValidator{src: src, pipe: w, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		l.entries, l.err = listTar(r, visit)
		_, _ = io.Copy(io.Discard, r)
	}()
	return l
}

// Read reads from the source, and passes the bytes to the tar parser before it returns them.
func (l *TarValidator) Read(p []byte) (int, error) {
	n, err := l.src.Read(p)
	l.bytes += int64(n)
	if _, failed := l.pipe.Write(p[:n]); failed != nil {
		return n, failed
	}
	return n, err
}

// Finish waits for the parser, and returns the number of entries and bytes. It must be called after the whole archive has
// passed through, and returns an error if the archive is invalid or truncated.
func (l *TarValidator) Finish() (entries, bytes int64, err error) {
	l.once.Do(func() { _ = l.pipe.Close() })
	<-l.done
	return l.entries, l.bytes, l.err
}

// Abort stops the parser of an archive that will not be read to its end.
func (l *TarValidator) Abort() {
	l.once.Do(func() { _ = l.pipe.CloseWithError(io.ErrUnexpectedEOF) })
	<-l.done
}

// Write passes the next bytes of the archive to the tar parser. It is for a TarValidator without a source reader.
func (l *TarValidator) Write(p []byte) (int, error) {
	l.bytes += int64(len(p))
	return l.pipe.Write(p)
}
