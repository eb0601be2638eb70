package restic

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

var (
	tableContent = bytes.Repeat([]byte("a row\n"), 10_000)
	tableID      = staging.ChunkIDOf(tableContent)
)

// backUpTable backs up a file of one chunk and another file, and opens the snapshot.
func backUpTable(t *testing.T, compression string) *copied {
	t.Helper()
	c := newCopied(t)
	must(t, os.WriteFile(c.live+"/table", tableContent, 0o600))
	must(t, os.WriteFile(c.live+"/other", []byte("other"), 0o600))
	added, err := c.repo.RunLocally(t.Context(), Access{MayAdd: true},
		Command{Args: []string{"backup", "--compression=" + compression, "volume-a/_data"}})
	must(t, err)
	c.SourceReader, err = c.repo.OpenSourceReader(t.Context(), added.SnapshotIDs[0], "volume-a")
	must(t, err)
	return c
}

func TestChunksTravelCompressed(t *testing.T) {
	for compression, isStoredCompressed := range map[string]bool{"max": true, "off": false} {
		t.Run(compression, func(t *testing.T) {
			c := backUpTable(t, compression)
			at, err := c.locateChunk(tableID)
			must(t, err)
			sealed, err := c.readEncryptedBlob(t.Context(), at)
			must(t, err)
			stored, err := c.masterKey.decrypt(sealed)
			must(t, err)
			var sent []byte
			must(t, c.Fetch(t.Context(), []staging.ChunkID{tableID}, func(chunk staging.CompressedChunk) error {
				sent = chunk.Frame
				return nil
			}))
			if bytes.Equal(sent, stored) != isStoredCompressed || len(sent) > len(tableContent)/10 {
				t.Errorf("%d bytes are stored as %d, and sent as %d", len(tableContent), len(stored), len(sent))
			}
			_, err = c.buildFrom(c, "1")
			must(t, err)
			if got, _ := os.ReadFile("copy/data/table"); !bytes.Equal(got, tableContent) {
				t.Error("the restored file differs")
			}
		})
	}
}

// alteredInTransit replaces the frames of an intact backup.
type alteredInTransit struct{ staging.Source }

func (s alteredInTransit) Fetch(ctx context.Context, ids []staging.ChunkID, send func(staging.CompressedChunk) error) error {
	return s.Source.Fetch(ctx, ids, func(c staging.CompressedChunk) error {
		return send(staging.CompressedChunk{ID: c.ID, Frame: archive.CompressAll([]byte("wrong"))})
	})
}

func TestAWrongChunkIsNeverWritten(t *testing.T) {
	c := backUpTable(t, "auto")
	requireFailure := func(t *testing.T, source staging.Source, want error) {
		t.Helper()
		_, err := c.buildFrom(source, "1")
		if err == nil || errors.Is(err, ErrDamaged) != errors.Is(want, ErrDamaged) || want != nil && !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		if got, _ := os.ReadFile("copy/data/table"); !bytes.Equal(got, make([]byte, len(tableContent))) {
			t.Errorf("the staged file has %d bytes, and begins with %.10q", len(got), got)
		}
	}
	t.Run("in transit, which is no damage", func(t *testing.T) { requireFailure(t, alteredInTransit{c}, nil) })

	at, pack := c.chunks[tableID], strings.Repeat("0", 64)
	c.chunks[tableID] = chunkLocation{pack, 0, at.length, at.uncompressed}
	t.Run("missing pack", func(t *testing.T) { requireFailure(t, c, fs.ErrNotExist) })

	intact := archive.CompressAll(tableContent)
	flipped := c.masterKey.encrypt(intact)
	flipped[len(flipped)/2] ^= 1
	for name, blob := range map[string][]byte{
		"flipped bit":                  flipped,
		"authentic, but other content": c.masterKey.encrypt(archive.CompressAll(bytes.ToUpper(tableContent))),
		"authentic, but too long":      c.masterKey.encrypt(archive.CompressAll(bytes.Repeat(tableContent, 100))),
		"authentic, but truncated":     c.masterKey.encrypt(intact[:len(intact)/2]),
		"authentic, but no frame":      c.masterKey.encrypt(tableContent),
	} {
		t.Run(name, func(t *testing.T) {
			must(t, store.WriteAll(t.Context(), c.repo.Store, c.repo.fileKey(dataDir, pack), blob))
			c.chunks[tableID] = chunkLocation{pack, 0, uint32(len(blob)), at.uncompressed}
			requireFailure(t, c, ErrDamaged)
		})
	}
}
