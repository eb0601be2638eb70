package archive

import (
	"sync"

	"github.com/klauspost/compress/zstd"
)

// These are the shared zstd encoder and decoders for in-memory buffers. Their options are valid, so creating them can't
// fail.
var (
	inMemoryEncoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(512<<10))
		return e
	})
	inMemoryDecoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(4<<30))
		return d
	})
	boundedDecoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecodeAllCapLimit(true))
		return d
	})
)

// CompressAll compresses text into a single zstd frame.
func CompressAll(text []byte) []byte { return inMemoryEncoder().EncodeAll(text, nil) }

// DecompressAll decompresses zstd frames in memory.
func DecompressAll(frames []byte) ([]byte, error) { return inMemoryDecoder().DecodeAll(frames, nil) }

// DecompressInto decompresses zstd frames, and appends the result to buffer. A caller that knows the size can
// preallocate the buffer.
func DecompressInto(buffer, frames []byte) ([]byte, error) {
	return inMemoryDecoder().DecodeAll(frames, buffer)
}

// DecompressWithin is like DecompressInto, but fails if the result exceeds the capacity of buffer.
func DecompressWithin(buffer, frames []byte) ([]byte, error) {
	return boundedDecoder().DecodeAll(frames, buffer)
}
