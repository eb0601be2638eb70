package repository

import (
	"context"
	"errors"
	"io"
	"syscall"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// resumingReader goes on in a second stream of the same bytes when the first one fails. The first one must return
// no wrong byte before its error.
type resumingReader struct {
	io.ReadCloser
	reopen func(failure error) (io.ReadCloser, error) // nil once it was called
	offset int64
	err    error
}

func (r *resumingReader) Read(p []byte) (n int, err error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err = r.ReadCloser.Read(p)
	if r.offset += int64(n); err == nil || err == io.EOF || r.reopen == nil { //nolint:errorlint // only the very value is the end of a stream
		return n, err
	}
	var second io.ReadCloser
	if second, r.err = r.reopen(err); r.err != nil {
		return n, r.err
	}
	_ = r.Close()
	r.ReadCloser, r.reopen = second, nil
	if _, r.err = io.CopyN(io.Discard, second, r.offset); r.err == io.EOF { //nolint:errorlint // as above
		r.err = io.ErrUnexpectedEOF
	}
	return n, r.err
}

// ResumingWriter takes the same bytes a second time after a Rewind, and passes on only the new ones.
type ResumingWriter struct {
	To              io.Writer
	written, offset int64
	err             error // of To
}

// Rewind announces that the bytes begin again.
func (w *ResumingWriter) Rewind() { w.offset = 0 }

func (w *ResumingWriter) Write(p []byte) (n int, _ error) {
	known := int(min(w.written-w.offset, int64(len(p))))
	if known < len(p) {
		n, w.err = w.To.Write(p[known:])
	}
	w.written, w.offset = w.written+int64(n), w.offset+int64(known+n)
	return known + n, w.err
}

// decodeAnyCopy is decodeArchive that goes on in another repository where the object is damaged.
func (r *Repository) decodeAnyCopy(ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string) (io.ReadCloser, error) {
	in, err := r.decodeArchive(ctx, id, o, plain, recipients)
	if len(r.otherCopies(ctx)) == 0 {
		return in, err
	}
	reopen := func(failure error) (io.ReadCloser, error) { return r.decodeOtherCopy(ctx, id, o, failure) }
	if err == nil && plain { // without encryption a wrong byte shows only at the end
		if err = r.checkStored(ctx, id, o); err != nil {
			_ = in.Close()
		}
	}
	if err != nil {
		return reopen(err)
	}
	return &resumingReader{ReadCloser: in, reopen: reopen}, nil
}

// decodeOtherCopy opens a whole copy of a damaged object. Without one it returns the failure.
func (r *Repository) decodeOtherCopy(ctx context.Context, id string, o state.StoredObject, failure error) (io.ReadCloser, error) {
	if !errors.Is(failure, repoerr.ErrDigest) && !errors.Is(failure, syscall.EIO) {
		return nil, failure
	}
	own, err := r.Get(ctx, id)
	if err != nil {
		return nil, failure
	}
	for _, other := range r.otherCopies(ctx) {
		other = other.WithSalvage(nil)
		other.opts.Reads = r.opts.Reads
		b, copied, err := other.object(ctx, id, layout.PlainName(o.Name))
		if copied.SHA256 == o.SHA256 {
			other.identity = r.identity
		}
		isTrusted := copied.SHA256 == o.SHA256 || b.SameAs(&own) && (len(r.verify) == 0 || len(other.verify) > 0)
		if err != nil || !isTrusted || other.checkStored(ctx, id, copied) != nil {
			continue
		}
		if in, err := other.decodeArchive(ctx, id, copied, b.PlainStored, b.Recipients); err == nil {
			r.notify(o.SHA256, "%s of backup %s can't be read. Using its copy in repository %s.", o.Name, id, other.name)
			return in, nil
		}
	}
	return nil, failure
}

// verifyReplacement returns nil if a reader gets past the damage of an object, else the failure.
func (r *Repository) verifyReplacement(ctx context.Context, b state.Backup, o state.StoredObject, failure error) error {
	if r.opts.Salvage == nil || failure == nil {
		return failure
	}
	if o.InRestic() {
		return r.VerifyRoot(ctx, b.ID, o)
	}
	in, err := r.decodeOtherCopy(ctx, b.ID, o, failure)
	if err != nil {
		return err
	}
	return in.Close()
}
