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

// resumingReader switches to a second stream of the same bytes if the first one fails, and continues at the same
// offset. The first stream must not return any wrong bytes before its error.
type resumingReader struct {
	io.ReadCloser
	reopen func(failure error) (io.ReadCloser, error) // opens the second stream; nil after the switch
	offset int64
	err    error
}

func (r *resumingReader) Read(p []byte) (n int, err error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err = r.ReadCloser.Read(p)
	r.offset += int64(n)
	if err == nil || err == io.EOF || r.reopen == nil { //nolint:errorlint // only an unwrapped io.EOF is the end of a stream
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

// ResumingWriter lets a failed stream be written again from its start. After Rewind, it discards the bytes that To has
// already received, and passes on the rest.
type ResumingWriter struct {
	To              io.Writer
	written, offset int64
	err             error // the last error of To
}

// Rewind declares that the next Write starts again at the beginning of the stream.
func (w *ResumingWriter) Rewind() { w.offset = 0 }

func (w *ResumingWriter) Write(p []byte) (n int, _ error) {
	known := int(min(w.written-w.offset, int64(len(p))))
	if known < len(p) {
		n, w.err = w.To.Write(p[known:])
	}
	w.written += int64(n)
	w.offset += int64(known + n)
	return known + n, w.err
}

// decodeWithFallback returns the decrypted and decompressed content of an object. If the object is damaged and
// salvaging is on, it continues with a copy in another repository.
func (r *Repository) decodeWithFallback(
	ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string,
) (io.ReadCloser, error) {
	in, err := r.decodeArchive(ctx, id, o, plain, recipients)
	if len(r.fallbackRepositories(ctx)) == 0 {
		return in, err
	}
	reopen := func(failure error) (io.ReadCloser, error) { return r.decodeFromOtherRepository(ctx, id, o, failure) }
	if err == nil && plain { // verify first, because without encryption a wrong byte shows only at the end
		if err = r.checkStored(ctx, id, o); err != nil {
			_ = in.Close()
		}
	}
	if err != nil {
		return reopen(err)
	}
	return &resumingReader{ReadCloser: in, reopen: reopen}, nil
}

// decodeFromOtherRepository returns the decoded content of an intact copy of a damaged object from another repository.
// It returns failure if that error does not report damage, or if there is no trusted, intact copy.
func (r *Repository) decodeFromOtherRepository(
	ctx context.Context, id string, o state.StoredObject, failure error,
) (io.ReadCloser, error) {
	if !errors.Is(failure, repoerr.ErrDigest) && !errors.Is(failure, syscall.EIO) {
		return nil, failure
	}
	own, err := r.GetBackup(ctx, id)
	if err != nil {
		return nil, failure
	}
	for _, other := range r.fallbackRepositories(ctx) {
		other = other.WithSalvage(nil)
		other.opts.Reads = r.opts.Reads
		b, copied, err := other.object(ctx, id, layout.NameWithoutSuffixes(o.Name))
		isIdentical := copied.SHA256 == o.SHA256
		if isIdentical {
			other.identity = r.identity
		}
		checksSignaturesIfRequired := len(r.verify) == 0 || len(other.verify) > 0
		isTrusted := isIdentical || b.SameAs(&own) && checksSignaturesIfRequired
		if err != nil || !isTrusted || other.checkStored(ctx, id, copied) != nil {
			continue
		}
		if in, err := other.decodeArchive(ctx, id, copied, b.PlainStored, b.Recipients); err == nil {
			r.notifyDamageOnce(o.SHA256, "%s of backup %s can't be read. Using its copy in repository %q.",
				o.Name, id, other.name)
			return in, nil
		}
	}
	return nil, failure
}

// verifySalvageable returns nil if salvaging can make up for the damaged object o, whose verification has failed with
// failure. Otherwise it returns an error. A nil failure is returned as it is.
func (r *Repository) verifySalvageable(ctx context.Context, b state.Backup, o state.StoredObject, failure error) error {
	if r.opts.Salvage == nil || failure == nil {
		return failure
	}
	if o.InRestic() {
		return r.VerifySnapshotOpenable(ctx, b.ID, o)
	}
	in, err := r.decodeFromOtherRepository(ctx, b.ID, o, failure)
	if err != nil {
		return err
	}
	return in.Close()
}
