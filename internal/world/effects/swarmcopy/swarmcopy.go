// Package swarmcopy packs and unpacks copies of Docker's swarm directory in a private, memory-backed directory.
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

// StreamAsTar streams a swarm directory as a tar archive. Closing the reader stops the packing.
func StreamAsTar(dir string) *io.PipeReader {
	packed, done := io.Pipe()
	go func() { _ = done.CloseWithError(WriteTrimmedTar(done, dir)) }()
	return packed
}

// TarSize returns the size in bytes of the tar archive of a swarm directory.
func TarSize(dir string) (int64, error) { return io.Copy(io.Discard, StreamAsTar(dir)) }

// ReadNodeTLSKey returns the content of the node's TLS private key file in a swarm directory.
func ReadNodeTLSKey(dir string) ([]byte, error) {
	return os.ReadFile(filepath.Join(dir, "certificates", "swarm-node.key"))
}

// WriteTrimmedTar writes a swarm directory as a tar archive whose entry names begin with "swarm/". It omits the
// preallocated zeros at the end of each Raft log segment, because an engine accepts a segment with or without them.
func WriteTrimmedTar(w io.Writer, dir string) error {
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
		header := &tar.Header{
			Name: filepath.ToSlash(filepath.Join("swarm", rel)),
			Mode: int64(info.Mode().Perm()), ModTime: info.ModTime(), Format: tar.FormatPAX,
		}
		if info.IsDir() {
			header.Typeflag = tar.TypeDir
			header.Name += "/"
			return archive.WriteHeader(header)
		}
		return addFileToTar(archive, header, file, info.Size())
	})
	return errors.Join(err, archive.Close())
}

func addFileToTar(archive *tar.Writer, header *tar.Header, file string, size int64) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	header.Typeflag, header.Size = tar.TypeReg, size
	if strings.HasSuffix(file, ".wal") {
		if header.Size, err = sizeWithoutTrailingZeros(f, size); err != nil {
			return err
		}
	}
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err = io.Copy(archive, io.NewSectionReader(f, 0, header.Size))
	return err
}

// walPageSize is the multiple to which the length of a trimmed Raft log segment is rounded up, because the segment's
// last record may end in zero padding.
const walPageSize = 4096

// sizeWithoutTrailingZeros returns the length of a file without its trailing zeros, rounded up to a whole page and
// limited to size.
func sizeWithoutTrailingZeros(f *os.File, size int64) (int64, error) {
	buf := make([]byte, 1<<20)
	end := int64(0)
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
	return min(size, (end+walPageSize-1)/walPageSize*walPageSize), nil
}

// RaftLoaderExtraDiskBytes is the free space in bytes that reading a Raft log needs in addition to the copy of the swarm
// directory, because swarmkit's loader works on a further copy.
const RaftLoaderExtraDiskBytes = 192 << 20

// SwarmDirectoryCopy is a copy of a host's swarm directory in private storage.
type SwarmDirectoryCopy struct {
	TarPath      string // the path of the tar archive as the host sent it
	ExtractedDir string // the directory into which the archive was extracted
	TarBytes     int64  // the archive's size in bytes
}

// DownloadAndExtract downloads the archive of a host's swarm directory into private storage, and extracts it. The size
// is an estimate, which is used to check the free space and to report progress.
func DownloadAndExtract(
	private *privatedir.Directory, node string, size int64,
	progress func(ports.StoreProgress), open func() (io.ReadCloser, error),
) (SwarmDirectoryCopy, error) {
	c := SwarmDirectoryCopy{
		TarPath: filepath.Join(private.Dir(), "swarm.tar"), ExtractedDir: filepath.Join(private.Dir(), "extracted"),
	}
	if err := private.EnsureRoom(2*size + RaftLoaderExtraDiskBytes); err != nil {
		return c, err
	}
	stream, err := open()
	if err != nil {
		return c, err
	}
	file, err := os.OpenFile(c.TarPath, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	if err != nil {
		_ = stream.Close()
		return c, err
	}
	c.TarBytes, _, err = archive.CopySparse(file, reach.NewProgressReader(stream, "fetch", size, progress))
	if err = errors.Join(err, stream.Close(), file.Close()); err != nil {
		return c, fmt.Errorf("%s: reading the copy of the swarm directory: %w", node, err)
	}
	return c, extract(c)
}

func extract(c SwarmDirectoryCopy) error {
	file, err := os.Open(c.TarPath)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := os.Mkdir(c.ExtractedDir, 0o700); err != nil {
		return err
	}
	_, err = archive.ExtractTar(file, c.ExtractedDir)
	return err
}
