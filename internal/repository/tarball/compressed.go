package tarball

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/mikelolasagasti/xz"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	// mostWindow is the memory that a compressed archive may ask for, as zstd -d allows it.
	mostWindow = 128 << 20
	// mostLayers is how often an archive may be compressed: somebody's script did it again.
	mostLayers = 3
	// magicBytes are read to tell what a file is.
	magicBytes = 64
)

// format is a compression, told by a file's first bytes.
type format struct {
	name  string
	magic string
	open  func(io.Reader) (io.Reader, func(), error)
}

var formats = []format{
	{"gzip", "\x1f\x8b", func(r io.Reader) (io.Reader, func(), error) {
		z, err := gzip.NewReader(r)
		return gzipReader{z}, func() {}, err
	}},
	{"zstd", "\x28\xb5\x2f\xfd", openZstd},
	{"xz", "\xfd7zXZ\x00", func(r io.Reader) (io.Reader, func(), error) {
		z, err := xz.NewReader(r, mostWindow)
		return z, func() {}, err
	}},
	{"bzip2", "BZh", func(r io.Reader) (io.Reader, func(), error) {
		return bzip2.NewReader(r), func() {}, nil
	}},
}

func openZstd(r io.Reader) (io.Reader, func(), error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(mostWindow))
	if err != nil {
		return nil, nil, err
	}
	return z, z.Close, nil
}

// gzipReader passes over what follows a whole file, as gzip does: a tape's or a disk's padding.
type gzipReader struct{ *gzip.Reader }

func (g gzipReader) Read(p []byte) (int, error) {
	n, err := g.Reader.Read(p)
	if errors.Is(err, gzip.ErrHeader) {
		err = io.EOF
	}
	return n, err
}

// foreign are files that are something else, with what to type to get at the archive in them.
var foreign = []struct{ magic, name, command string }{
	{"age-encryption.org/", "is encrypted with age", "age -d -i IDENTITY FILE | requeen backup import -"},
	{"-----BEGIN AGE ENCRYPTED FILE", "is encrypted with age", "age -d -i IDENTITY FILE | requeen backup import -"},
	{"-----BEGIN PGP MESSAGE", "is encrypted with gpg", "gpg -d FILE | requeen backup import -"},
	{"\x85\x01", "is encrypted with gpg", "gpg -d FILE | requeen backup import -"},
	{"\x85\x02", "is encrypted with gpg", "gpg -d FILE | requeen backup import -"},
	{"\x84\x5e", "is encrypted with gpg", "gpg -d FILE | requeen backup import -"},
	{"\x8c\x0d", "is encrypted with gpg", "gpg -d FILE | requeen backup import -"},
	{"Salted__", "is encrypted with openssl", "openssl enc -d … -in FILE | requeen backup import -, with the options that encrypted it"},
	{"\x04\x22\x4d\x18", "is compressed with lz4", "lz4 -dc FILE | requeen backup import -"},
	{"LZIP", "is compressed with lzip", "lzip -dc FILE | requeen backup import -"},
	{"\x5d\x00\x00", "is compressed with lzma", "xz -dc --format=lzma FILE | requeen backup import -"},
	{"\x89LZO\x00", "is compressed with lzop", "lzop -dc FILE | requeen backup import -"},
	{"\x1f\x9d", "is compressed with compress", "gzip -dc FILE | requeen backup import -"},
	{"PK\x03\x04", "is a zip archive", "unzip FILE -d DIR, then requeen backup import DIR"},
	{"7z\xbc\xaf\x27\x1c", "is a 7z archive", "7z x FILE -oDIR, then requeen backup import DIR"},
	{"070701", "is a cpio archive", "unpack it into an empty directory, then requeen backup import DIR"},
}

// plain gives the tar archive in a stream, whatever it is compressed with. close is never nil.
func plain(r io.Reader) (tar *bufio.Reader, closeAll func(), err error) {
	var closers []func()
	closeAll = func() {
		for _, c := range closers {
			c()
		}
	}
	for layer := 0; ; layer++ {
		in := bufio.NewReaderSize(r, 256<<10)
		head, err := in.Peek(magicBytes)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, closeAll, unread(err)
		}
		if len(head) == 0 {
			return nil, closeAll, refuse("The input is empty", "The command that created it must have failed.",
				"import another backup")
		}
		f := formatOf(head)
		if f == nil {
			return in, closeAll, otherThing(head)
		}
		if layer == mostLayers {
			return nil, closeAll, refuse("The input has too many layers of compression",
				fmt.Sprintf("The limit is %d.", mostLayers), "unpack it yourself, and import the result")
		}
		next, c, err := f.open(in)
		if err != nil {
			return nil, closeAll, unread(fmt.Errorf("%s: %w", f.name, err))
		}
		r, closers = next, append(closers, c)
	}
}

func formatOf(head []byte) *format {
	return lists.FindPointer(formats, func(f *format) bool { return bytes.HasPrefix(head, []byte(f.magic)) })
}

func otherThing(head []byte) error {
	for _, f := range foreign {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return refuse("The input "+f.name,
				"requeen reads tar archives, plain or compressed with gzip, zstd, xz or bzip2.", f.command)
		}
	}
	return nil
}
