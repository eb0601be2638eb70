// Package swarmcopy packs and unpacks copies of a swarm directory in private storage.
package swarmcopy

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// Packed returns a directory as a tar archive. Closing the reader ends the packing.
func Packed(dir string) *io.PipeReader {
	packed, done := io.Pipe()
	go func() { _ = done.CloseWithError(WriteDirectory(done, dir)) }()
	return packed
}

// PackedSize returns the size of that archive.
func PackedSize(dir string) (int64, error) { return io.Copy(io.Discard, Packed(dir)) }

// NodeKey reads the node key of a swarm directory.
func NodeKey(dir string) ([]byte, error) {
	return os.ReadFile(filepath.Join(dir, "certificates", "swarm-node.key"))
}

// WriteDirectory writes a prepared directory as a tar archive whose names begin
// with "swarm/". A log segment goes without the zeros that are preallocated behind
// its last record: an engine takes them or not.
func WriteDirectory(w io.Writer, dir string) error {
	archive := tar.NewWriter(w)
	err := filepath.WalkDir(dir, func(file string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(dir, file)
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err != nil || strings.HasSuffix(file, ".tmp") {
			return err
		}
		header := &tar.Header{Name: filepath.ToSlash(filepath.Join("swarm", rel)), Mode: int64(info.Mode().Perm()), ModTime: info.ModTime(), Format: tar.FormatPAX}
		if info.IsDir() {
			header.Typeflag, header.Name = tar.TypeDir, header.Name+"/"
			return archive.WriteHeader(header)
		}
		return writeFile(archive, header, file, info.Size())
	})
	return errors.Join(err, archive.Close())
}

func writeFile(archive *tar.Writer, header *tar.Header, file string, size int64) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	header.Typeflag, header.Size = tar.TypeReg, size
	if strings.HasSuffix(file, ".wal") {
		if header.Size, err = contentEnd(f, size); err != nil {
			return err
		}
	}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(archive, io.NewSectionReader(f, 0, header.Size))
	return err
}

// page is what the end of a log's content is rounded up to: the padding of its
// last record may be zeros.
const page = 4096

// contentEnd is the end of what is not zero, in whole pages.
func contentEnd(f *os.File, size int64) (int64, error) {
	buf, end := make([]byte, 1<<20), int64(0)
	for at := int64(0); at < size; at += int64(len(buf)) {
		n, err := f.ReadAt(buf, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		for i := n - 1; i >= 0; i-- {
			if buf[i] != 0 {
				end = at + int64(i) + 1
				break
			}
		}
	}
	return min(size, (end+page-1)/page*page), nil
}

// LoaderRoom is what reading a raft log takes beside the copy: swarmkit's own
// loader works on a further copy of it.
const LoaderRoom = 192 << 20

// Copy is a swarm directory in private storage: the tar as the host
// sent it, and extracted.
type Copy struct {
	Tar, Dir string
	Size     int64
}

// Take writes a host's archive of about size bytes into private storage, and extracts it.
func Take(private *privatedir.Directory, node string, size int64, progress func(ports.StoreProgress), open func() (io.ReadCloser, error)) (Copy, error) {
	c := Copy{Tar: filepath.Join(private.Dir(), "swarm.tar"), Dir: filepath.Join(private.Dir(), "extracted")}
	if err := private.EnsureRoom(2*size + LoaderRoom); err != nil {
		return c, err
	}
	stream, err := open()
	if err != nil {
		return c, err
	}
	file, err := os.OpenFile(c.Tar, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	if err != nil {
		_ = stream.Close()
		return c, err
	}
	c.Size, _, err = archive.CopySparse(file, reach.Counting(stream, "fetch", size, progress))
	if err = errors.Join(err, stream.Close(), file.Close()); err != nil {
		return c, fmt.Errorf("%s: reading the copy of the swarm directory: %w", node, err)
	}
	return c, extract(c)
}

func extract(c Copy) error {
	file, err := os.Open(c.Tar)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Mkdir(c.Dir, 0o700); err != nil {
		return err
	}
	_, err = archive.ExtractTar(file, c.Dir)
	return err
}
