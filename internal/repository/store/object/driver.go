package object

import (
	"errors"
	"io"
	"net/http"
	"strings"

	"gocloud.dev/blob/driver"
	"gocloud.dev/gcerrors"
)

// DriverBase implements the methods that requeen's own gocloud.dev/blob drivers have in common.
type DriverBase struct {
	// The embedded Bucket is nil. It only supplies the methods that a Store never calls.
	driver.Bucket
	// ParseResponse extracts the server's response from an error. It returns false if the error contains none.
	ParseResponse func(error) (Answer, bool)
}

// Close implements driver.Bucket, and does nothing.
func (DriverBase) Close() error { return nil }

// As implements driver.Bucket. It returns false, because the driver exposes no provider-specific types.
func (DriverBase) As(any) bool { return false }

// ErrorAs implements driver.Bucket. It returns false, because errors.As already works on the driver's errors.
func (DriverBase) ErrorAs(error, any) bool { return false }

// ErrorCode classifies an error for the blob library as NotFound, FailedPrecondition or Unknown.
func (d DriverBase) ErrorCode(err error) gcerrors.ErrorCode {
	switch response, _ := d.ParseResponse(err); {
	case response.Status == http.StatusNotFound:
		return gcerrors.NotFound
	case response.Status == http.StatusPreconditionFailed, response.Code == "BlobAlreadyExists":
		return gcerrors.FailedPrecondition
	}
	return gcerrors.Unknown
}

// Reader implements driver.Reader, through which the blob library reads an object.
type Reader struct {
	io.ReadCloser
	ObjectAttributes driver.ReaderAttributes
}

// Attributes returns the attributes of the whole object, even if only a range of it is being read.
func (r *Reader) Attributes() *driver.ReaderAttributes { return &r.ObjectAttributes }

// As implements driver.Reader. It returns false, because the reader exposes no provider-specific types.
func (r *Reader) As(any) bool { return false }

// Upload implements the blob library's driver.Writer and driver.Uploader with one function that stores a whole stream
// as an object.
type Upload struct {
	UploadStream func(source io.Reader) error
	err          error
}

// Upload stores everything from source as the object. It always returns nil, and leaves the error for Close.
func (u *Upload) Upload(source io.Reader) error {
	u.err = u.UploadStream(source)
	return nil
}

// Close returns the error of the upload. The blob library classifies only errors that Close returns.
func (u *Upload) Close() error { return u.err }

// Write always returns errors.ErrBackupAPIUnsupported, because a Store passes its data to Upload instead.
func (u *Upload) Write([]byte) (int, error) { return 0, errors.ErrUnsupported }

// Google's and Azure's servers drop "../" from object names, so keys are stored there with that sequence escaped.
const (
	parentDirSequence        = "../"
	escapedParentDirSequence = "..__0x2f__"
)

// EscapeParentDirs escapes each "../" in a key, which Google's and Azure's servers would otherwise drop.
func EscapeParentDirs(key string) string {
	return strings.ReplaceAll(key, parentDirSequence, escapedParentDirSequence)
}

// UnescapeParentDirs restores each "../" that EscapeParentDirs has escaped in an object's name.
func UnescapeParentDirs(stored string) string {
	return strings.ReplaceAll(stored, escapedParentDirSequence, parentDirSequence)
}
