package engine

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// lastVersionWithoutZstd is the last Docker that loads an image compressed with gzip, but none with zstd.
const lastVersionWithoutZstd = "20.10"

// CompressAndLoadImage is LoadImage for a distant daemon of the given Docker version, which decompresses the archive.
func (c *Client) CompressAndLoadImage(ctx context.Context, saved io.Reader, version string) (string, error) {
	body := compressedFor(version, saved)
	defer func() { _ = body.Close() }()
	return c.LoadImage(ctx, body)
}

func compressedFor(version string, saved io.Reader) io.ReadCloser {
	compressed, sending := io.Pipe()
	go func() {
		if state.IsNewerEngineMajorMinor(version, lastVersionWithoutZstd) {
			_ = sending.CloseWithError(archive.Compress(sending, saved, 1))
		} else {
			_ = sending.CloseWithError(archive.CompressGzip(sending, saved))
		}
	}()
	return compressed
}
