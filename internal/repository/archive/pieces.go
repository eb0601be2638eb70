package archive

import (
	"archive/tar"
	"cmp"
	"fmt"
	"io"
	"time"
)

// DumpTarEntryBytes is the size in bytes of the tar entries into which a database dump is split. A tar header must state the
// entry's size, but a dump's size is known only at its end.
const DumpTarEntryBytes = 4 << 20

// WriteDumpAsTar writes a stream of unknown length as a tar archive of numbered files, whose modification time is at. tar
// -xO restores the original stream.
func WriteDumpAsTar(to io.Writer, dump io.Reader, at time.Time) error {
	out, piece := tar.NewWriter(to), make([]byte, DumpTarEntryBytes)
	if err := out.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "./", Mode: 0o700, ModTime: at}); err != nil {
		return err
	}
	for number := 1; ; number++ {
		n, err := 0, error(nil)
		for n < len(piece) && err == nil { // io.ReadFull would make a lost connection look like the end of the dump
			var more int
			more, err = dump.Read(piece[n:])
			n += more
		}
		if err != nil && err != io.EOF { //nolint:errorlint // only an unwrapped io.EOF is the end of a stream
			return err
		}
		failed := out.WriteHeader(&tar.Header{Name: fmt.Sprintf("./dump.%08d", number), Size: int64(n), Mode: 0o600, ModTime: at})
		if failed == nil {
			_, failed = out.Write(piece[:n])
		}
		if failed != nil || err != nil {
			return cmp.Or(failed, out.Close())
		}
	}
}
