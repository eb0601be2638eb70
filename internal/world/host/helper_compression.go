package host

import (
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"os"
)

// uploadCompression describes how a binary is compressed for its upload to a host. The connection may be slow, and a
// recovery waits for the upload.
type uploadCompression struct {
	// decompressCommand is the shell command that decompresses the binary on the host.
	decompressCommand string
	// compress compresses the binary. It is nil if the binary is sent uncompressed.
	compress func(io.Writer, io.Reader) error
}

func (h *Host) chooseUploadCompression(hasZstd bool) uploadCompression {
	switch {
	case h.Target().Local:
		return uploadCompression{decompressCommand: "cat"}
	case hasZstd && h.pool.options.CompressZstd != nil:
		return uploadCompression{"zstd -dcq", h.pool.options.CompressZstd}
	}
	return uploadCompression{"gzip -dc", compressGzip}
}

func compressGzip(to io.Writer, from io.Reader) error {
	w, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // The level is valid.
	_, err := io.Copy(w, from)
	return cmp.Or(err, w.Close())
}

// openCompressedForUpload returns a reader of the binary, compressed with p. Each compressed form is made only once.
func (f *helperFile) openCompressedForUpload(p uploadCompression) (io.ReadCloser, error) {
	if p.compress == nil {
		return os.Open(f.path)
	}
	f.packing.Lock()
	defer f.packing.Unlock()
	packed := f.packed[p.decompressCommand]
	if packed == nil {
		var err error
		if packed, err = f.compressToTempFile(p); err != nil {
			return nil, err
		}
		f.packed[p.decompressCommand] = packed
	}
	return io.NopCloser(io.NewSectionReader(packed, 0, packed.Size())), nil
}

// compressToTempFile compresses the binary into an unlinked temporary file. Keeping the result in memory would add a
// third to a run's peak memory use.
func (f *helperFile) compressToTempFile(p uploadCompression) (*io.SectionReader, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	packed, err := os.CreateTemp("", "requeen-helper-")
	if err != nil {
		return nil, err
	}
	if err = os.Remove(packed.Name()); err == nil {
		err = p.compress(packed, file)
	}
	if err != nil {
		return nil, errors.Join(err, packed.Close())
	}
	size, err := packed.Seek(0, io.SeekCurrent)
	return io.NewSectionReader(packed, 0, size), err
}
