package engine

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/internal/repository/archive"
)

func TestAnImageIsCompressedInAFormatThatItsDockerReads(t *testing.T) {
	image, damaged := bytes.Repeat([]byte("layer"), 100_000), errors.New("damaged")
	gunzip := func(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) }
	for version, open := range map[string]func(io.Reader) (io.ReadCloser, error){
		"": gunzip, "20.10.24+dfsg1": gunzip, "23.0.0": archive.Unzstd, "28.5.2": archive.Unzstd,
	} {
		sent, err := io.ReadAll(compressedFor(version, bytes.NewReader(image)))
		if err != nil || len(sent) > len(image)/10 {
			t.Fatalf("%q: %d bytes, %v", version, len(sent), err)
		}
		unpacked, err := open(bytes.NewReader(sent))
		if err != nil {
			t.Fatalf("%q: %v", version, err)
		}
		if got, err := io.ReadAll(unpacked); err != nil || !bytes.Equal(got, image) {
			t.Errorf("%q: %d bytes, %v", version, len(got), err)
		}
		failing := io.MultiReader(bytes.NewReader(image), iotest.ErrReader(damaged))
		if _, err := io.ReadAll(compressedFor(version, failing)); !errors.Is(err, damaged) {
			t.Errorf("%q: a damaged archive ends with %v", version, err)
		}
	}
}
