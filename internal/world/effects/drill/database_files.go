package drill

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// eachFile calls f with each regular file of an archive, and reads that to its end, where damage shows.
func eachFile(archive io.Reader, f func(name string, size int64, content *bufio.Reader) error) error {
	in, content := tar.NewReader(archive), bufio.NewReader(nil)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive)
			return err
		}
		if err == nil && (header.Typeflag == tar.TypeReg || header.Typeflag == tar.TypeGNUSparse) {
			content.Reset(in)
			err = f(path.Clean(header.Name), header.Size, content)
		}
		if err != nil {
			return err
		}
	}
}

// headOf returns the beginning by which a file is recognised, and leaves it to be read.
func headOf(content *bufio.Reader) []byte {
	head, _ := content.Peek(database.HeadSize)
	return head
}

// sqliteCopies writes an archive of the directory data, which has each SQLite file as NUMBER.NAME.db, with its logs.
func sqliteCopies(to io.Writer, archive io.Reader) error {
	out, numbers := tar.NewWriter(to), map[string]int{}
	err := eachFile(archive, func(name string, size int64, content *bufio.Reader) error {
		suffix, is := database.SQLitePart(name, headOf(content))
		if !is {
			return nil
		}
		if name = strings.TrimSuffix(name, suffix); numbers[name] == 0 {
			numbers[name] = len(numbers) + 1
		}
		err := out.WriteHeader(&tar.Header{Name: fmt.Sprintf("data/%d.%.50s.db%s", numbers[name], path.Base(name), suffix), Mode: 0o600, Size: size})
		if err == nil {
			_, err = io.Copy(out, content)
		}
		return err
	})
	if err == nil && len(numbers) == 0 {
		err = errNoFiles
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// DataFiles returns the names of the files in an archive that hold the data of a database whose kind has IsDataFile.
func DataFiles(archive io.Reader, db state.Database) (names []string, err error) {
	isDataFile := database.Named(db.Kind).IsDataFile
	err = eachFile(archive, func(name string, _ int64, content *bufio.Reader) error {
		if state.Within("/"+name, path.Join("/", db.Directory)) && isDataFile(name, headOf(content)) {
			names = append(names, name)
		}
		return nil
	})
	if err == nil && len(names) == 0 {
		err = errNoFiles
	}
	return names, err
}

// CopyFile writes the file of an archive that DataFiles has named.
func CopyFile(to io.Writer, archive io.Reader, file string) error {
	return eachFile(archive, func(name string, _ int64, content *bufio.Reader) (err error) {
		if name == file {
			_, err = io.Copy(to, content)
		}
		return err
	})
}
