package archive

import (
	"io"

	"github.com/klauspost/compress/gzip"
)

// CompressGzip compresses at the fastest level, for a reader that knows no zstd. After a failure, the output has no end.
func CompressGzip(dst io.Writer, src io.Reader) error {
	z, _ := gzip.NewWriterLevel(dst, gzip.BestSpeed) // The level is valid.
	if _, err := io.Copy(z, src); err != nil {
		return err
	}
	return z.Close()
}
