package archive

import (
	"errors"
	"io"
	"runtime"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/base/process"
)

// An archive is compressed in pieces of four windows, several at a time, so that a
// machine with more processors archives faster; what comes out is one frame all the
// same. Memory is bounded by both numbers: at most compressors and two more pieces are
// held, each as it came and as it is stored, whatever the archive's size. With one
// compressor there are no pieces, and an archive takes far less. A larger
// window finds repetitions that are further apart and needs as many times the memory,
// of which the process has 100 MB.
const (
	compressWindow = 256 << 10
	compressorsMax = 2
	// maxSmallInput is the size up to which a new encoder costs more than the compression itself.
	maxSmallInput = 64 << 10
)

// Compressors is how many pieces are compressed at once.
func Compressors() int { return min(runtime.GOMAXPROCS(0), compressorsMax) }

// Compress writes what src gives to dst, compressed by n at once, from another goroutine
// than the one that reads. When it returns no goroutine of it is left, and after a failure
// nothing more was written: what stands in the queue is not worth a slow line's time.
func Compress(dst io.Writer, src io.Reader, n int) error {
	head, err := io.ReadAll(io.LimitReader(src, maxSmallInput+1))
	if err != nil {
		return err
	}
	if len(head) > 0 && len(head) <= maxSmallInput {
		_, err := dst.Write(CompressAll(head))
		return err
	}
	if n > 1 {
		defer process.LowerGCPercent()()
	}
	out := &gate{w: dst}
	// WithZeroFrames: an empty stream must open with zstd -d as well. Services are
	// down while their data is compressed: the fastest level.
	z, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithZeroFrames(true), zstd.WithWindowSize(compressWindow),
		zstd.WithEncoderConcurrency(n), zstd.WithConcurrentBlocks(n > 1))
	if err != nil {
		return err
	}
	if _, err = z.Write(head); err == nil && len(head) > 0 {
		_, err = io.Copy(z, src)
	}
	if err != nil {
		out.shut.Store(true)
		_ = z.Close()
		return err
	}
	return z.Close()
}

// gate lets nothing through once it is shut.
type gate struct {
	w    io.Writer
	shut atomic.Bool
}

var errShut = errors.New("the archive was aborted")

func (g *gate) Write(p []byte) (int, error) {
	if g.shut.Load() {
		return 0, errShut
	}
	return g.w.Write(p)
}

// Unzstd is Decompress with no more memory than zstd's lower levels ask for.
func Unzstd(r io.Reader) (io.ReadCloser, error) { return Decompress(r, 8<<20) }

// Decompress reads what zstd has packed, and refuses a window above maxWindow bytes. Close frees its memory.
func Decompress(r io.Reader, maxWindow uint64) (io.ReadCloser, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, err
	}
	return z.IOReadCloser(), nil
}
