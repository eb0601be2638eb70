package tarball

import (
	"archive/tar"
	"context"
	"errors"
	"github.com/requeen/requeen/internal/repository/wait"
	"io"
)

// Options say what is taken, and how its taking is bounded.
type Options struct {
	// Place is the path of the wanted swarm directory in the archive, needed where it
	// holds several; "" takes the only one.
	Place string
	// Room refuses so many bytes more in private storage.
	Room func(int64) error
	// Read is told how many bytes of the archive were read.
	Read func(int64)
}

// Unpack reads an archive to its end, and takes the swarm directory in it into dir, a private
// one that is empty.
func Unpack(ctx context.Context, r io.Reader, dir string, o Options) (Found, error) {
	in, closeAll, err := plain(&wait.Reader{Ctx: ctx, R: r, Report: o.Read})
	defer closeAll()
	if err != nil {
		return Found{}, err
	}
	if o.Place != "" {
		o.Place = placeOf(o.Place)
	}
	c := newCollector(dir, o)
	archive := tar.NewReader(in)
	for {
		h, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err == nil {
			err = c.take(entryOf(h), archive)
		}
		if (errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF)) && len(c.tops) == 0 {
			return Found{}, refuse("The input is not a tar archive", "It has no tar header.",
				"name an archive that tar made, or a directory: requeen backup import DIR")
		}
		if err != nil {
			return Found{}, unread(err)
		}
	}
	// Its checksum stands behind all of it.
	if _, err := io.Copy(io.Discard, in); err != nil {
		return Found{}, unread(err)
	}
	return c.found()
}

// placeOf is a place as the entries of an archive have it.
func placeOf(typed string) string {
	if name := clean(typed); name != "" {
		return name
	}
	return "."
}

func entryOf(h *tar.Header) entry {
	e := entry{name: clean(h.Name), target: h.Linkname, size: h.Size, written: h.ModTime}
	switch h.Typeflag {
	case tar.TypeReg, tar.TypeGNUSparse, tar.TypeCont:
		e.kind = 'f'
	case tar.TypeDir:
		e.kind = 'd'
	case tar.TypeLink:
		e.kind = 'h'
	case tar.TypeSymlink:
		e.kind = 's'
	default: // a device or a pipe is no file of a swarm directory
		e.name = ""
	}
	return e
}
