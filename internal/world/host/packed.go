package host

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// openPacked starts a command that may compress its output on the host with gzip or zstd, and returns the decompressed
// output. The compressing side is in guard.sh.
func (h *Host) openPacked(ctx context.Context, c ssh.Command) (io.ReadCloser, error) {
	if h.pool.o.Zstd != nil {
		c.Script = "reads_zstd=1\n" + c.Script
	}
	stream, err := h.openStream(ctx, c)
	if err != nil {
		return nil, err
	}
	return &unpacked{stream: stream, zstd: h.pool.o.Zstd}, nil
}

// unpacked decompresses a command's output, and detects from the first bytes whether the host used gzip, zstd or no
// compression. It waits for those bytes only at the first Read, so that opening a stream does not wait for the host.
type unpacked struct {
	stream io.ReadCloser
	plain  io.Reader
	// zstd creates a zstd decoder. It is nil if the host was not allowed to use zstd.
	zstd func(io.Reader) (io.ReadCloser, error)
	// forget closes the decoder. It is nil if the decoder needs no closing.
	forget func() error
	err    error
}

func (u *unpacked) Read(p []byte) (int, error) {
	if u.plain == nil && u.err == nil {
		u.err = u.begin()
	}
	if u.err != nil {
		return 0, u.err
	}
	return u.plain.Read(p)
}

func (u *unpacked) begin() error {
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
		u.plain = z
	case u.zstd != nil && bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")):
		z, err := u.zstd(packed)
		if err != nil {
			return err
		}
		u.plain, u.forget = z, z.Close
	default:
		u.plain = packed
	}
	return nil
}

// Close closes the stream, and returns the error of the command on the host.
func (u *unpacked) Close() error {
	if u.forget != nil {
		_ = u.forget() // Closing the decoder only frees memory.
	}
	return u.stream.Close()
}
