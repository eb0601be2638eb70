package host

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// openPacked is openStream of a command whose output the host has packed, see guard.sh.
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

// unpacked reads what the host has packed in its own way. It asks for the first bytes only when it is
// read, so that whoever opens a stream need not wait for the host.
type unpacked struct {
	stream io.ReadCloser
	plain  io.Reader
	zstd   func(io.Reader) (io.ReadCloser, error) // nil: the host was not told to use it
	forget func() error                           // nil where plain needs no end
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
		return err // also the host's own word for why there is nothing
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

// Close tells how the command on the host ended.
func (u *unpacked) Close() error {
	if u.forget != nil {
		_ = u.forget() // it frees memory
	}
	return u.stream.Close()
}
