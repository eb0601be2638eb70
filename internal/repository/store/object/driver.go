package object

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
)

// Driver is the common part of the blob library's drivers that are written here.
type Driver struct {
	driver.Bucket // of what a store never asks for there is nothing
	Answered      func(error) (Answer, bool)
}

// Close has nothing to do.
func (Driver) Close() error { return nil }

// As has nothing to give.
func (Driver) As(any) bool { return false }

// ErrorAs has nothing to give: errors.As finds what is in an error.
func (Driver) ErrorAs(error, any) bool { return false }

// ErrorCode is how the blob library knows what an error is.
func (d Driver) ErrorCode(err error) gcerrors.ErrorCode {
	switch said, _ := d.Answered(err); {
	case said.Status == http.StatusNotFound:
		return gcerrors.NotFound
	case said.Status == http.StatusPreconditionFailed, said.Code == "BlobAlreadyExists":
		return gcerrors.FailedPrecondition
	}
	return gcerrors.Unknown
}

// Reader is what the blob library reads of an object.
type Reader struct {
	io.ReadCloser
	About driver.ReaderAttributes
}

// Attributes tell the whole object's size, wherever the reading began.
func (r *Reader) Attributes() *driver.ReaderAttributes { return &r.About }

// As has nothing to give.
func (r *Reader) As(any) bool { return false }

// Upload makes an object of all that a source gives.
type Upload struct {
	All func(source io.Reader) error
	err error
}

// Upload is how a store hands over everything.
func (u *Upload) Upload(source io.Reader) error {
	u.err = u.All(source)
	return nil
}

// Close tells how it went: the blob library looks only here for what an error is.
func (u *Upload) Close() error { return u.err }

// Write is for callers without a source, which a store always has.
func (u *Upload) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }

// Google's and Azure's servers lose a "../" in a name, so backups lie there under another one.
const (
	lostInNames   = "../"
	storedInNames = "..__0x2f__"
)

// StoredKey returns a key as such a server gets it.
func StoredKey(key string) string { return strings.ReplaceAll(key, lostInNames, storedInNames) }

// PlainKey undoes StoredKey.
func PlainKey(stored string) string { return strings.ReplaceAll(stored, storedInNames, lostInNames) }
