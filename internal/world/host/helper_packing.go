package host

import (
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"os"
)

// packer compresses a program for its way to a host: the line may be slow, and a recovery waits for it.
type packer struct {
	unpack string                           // the host's command
	pack   func(io.Writer, io.Reader) error // nil where the program is sent as it is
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
	w, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // the level is valid
	_, err := io.Copy(w, from)
	return cmp.Or(err, w.Close())
}

// open returns the program as a packer sends it.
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

// pack compresses the program into a file without a name, since in memory it would add a third to a run's peak.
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
