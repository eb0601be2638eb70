package host

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// openDecompressedCommandOutput starts a command that may compress its output on the host with gzip or zstd, and returns the
// decompressed output. The compressing side is in guard.sh.
func (h *Host) openDecompressedCommandOutput(ctx context.Context, c ssh.Command) (io.ReadCloser, error) {
	if h.pool.options.DecompressZstd != nil {
		c.Script = "reads_zstd=1\n" + c.Script
	}
	stream, err := h.openStream(ctx, c)
	if err != nil {
		return nil, err
	}
	return &decompressingReader{stream: stream, newZstdDecoder: h.pool.options.DecompressZstd}, nil
}

// decompressingReader decompresses a command's output, and detects from the first bytes whether the host used gzip,
// zstd or no compression. It waits for those bytes only at the first Read, so that opening a stream does not wait for
// the host.
type decompressingReader struct {
	stream       io.ReadCloser
	decompressed io.Reader
	// newZstdDecoder creates a zstd decoder. It is nil if the host was not allowed to use zstd.
	newZstdDecoder func(io.Reader) (io.ReadCloser, error)
	// closeDecoder closes the decoder. It is nil if the decoder needs no closing.
	closeDecoder func() error
	err          error
}

func (u *decompressingReader) Read(p []byte) (int, error) {
	if u.decompressed == nil && u.err == nil {
		u.err = u.detectCompression()
	}
	if u.err != nil {
		return 0, u.err
	}
	return u.decompressed.Read(p)
}

func (u *decompressingReader) detectCompression() error {
	packed := bufio.NewReader(u.stream)
	head, err := packed.Peek(4)
	switch {
	case err != nil && len(head) == 0:
		return err // This may be the host's own error, which explains why there is no output.
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		z, err := gzip.NewReader(packed)
		if err != nil {
			return err
		}
		u.decompressed = z
	case u.newZstdDecoder != nil && bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")):
		z, err := u.newZstdDecoder(packed)
		if err != nil {
			return err
		}
		u.decompressed, u.closeDecoder = z, z.Close
	default:
		u.decompressed = packed
	}
	return nil
}

// Close closes the stream, and returns the error of the command on the host.
func (u *decompressingReader) Close() error {
	if u.closeDecoder != nil {
		_ = u.closeDecoder() // Closing the decoder only frees memory.
	}
	return u.stream.Close()
}
