package host

import (
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"os"
)

// packer describes how a binary is compressed for its upload to a host. The connection may be slow, and a recovery
// waits for the upload.
type packer struct {
	// unpack is the shell command that decompresses the binary on the host.
	unpack string
	// pack compresses the binary. It is nil if the binary is sent uncompressed.
	pack func(io.Writer, io.Reader) error
}

func (h *Host) packer(hasZstd bool) packer {
	switch {
	case h.Target().Local:
		return packer{unpack: "cat"}
	case hasZstd && h.pool.o.PackZstd != nil:
		return packer{"zstd -dcq", h.pool.o.PackZstd}
	}
	return packer{"gzip -dc", packGzip}
}

func packGzip(to io.Writer, from io.Reader) error {
	w, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // The level is valid.
	_, err := io.Copy(w, from)
	return cmp.Or(err, w.Close())
}

// open returns a reader of the binary, compressed with p. Each compressed form is made only once.
func (f *helperFile) open(p packer) (io.ReadCloser, error) {
	if p.pack == nil {
		return os.Open(f.path)
	}
	f.packing.Lock()
	defer f.packing.Unlock()
	packed := f.packed[p.unpack]
	if packed == nil {
		var err error
		if packed, err = f.pack(p); err != nil {
			return nil, err
		}
		f.packed[p.unpack] = packed
	}
	return io.NopCloser(io.NewSectionReader(packed, 0, packed.Size())), nil
}

// pack compresses the binary into an unlinked temporary file. Keeping the result in memory would add a third to a run's
// peak memory use.
func (f *helperFile) pack(p packer) (*io.SectionReader, error) {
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
		err = p.pack(packed, file)
	}
	if err != nil {
		return nil, errors.Join(err, packed.Close())
	}
	size, err := packed.Seek(0, io.SeekCurrent)
	return io.NewSectionReader(packed, 0, size), err
}
