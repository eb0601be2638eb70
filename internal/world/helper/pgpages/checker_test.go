package pgpages

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

var (
	defaultSettings = database.PageSettings{HasChecksums: true, PageSize: 8192, PagesPerSegment: 131072}
	recentWAL       = database.WALInterval{Start: 1<<32 + 100, End: 1<<32 + 200}
)

func validPage(size int, block uint32, walPosition uint64) []byte {
	page := patternPage(size)
	pageOrder.PutUint32(page, uint32(walPosition>>32))
	pageOrder.PutUint32(page[wordSize:], uint32(walPosition))
	pageOrder.PutUint16(page[checksumOffset:], checksum(page, block))
	return page
}

func invalidPage(walPosition uint64) []byte {
	page := validPage(8192, 0, walPosition)
	page[5000] ^= 1
	return page
}

// fakeServer answers each read with the next of its pages, and then repeats the last one.
type fakeServer struct {
	pages      [][]byte
	isOrphaned bool
	err        error
}

func (s *fakeServer) ReadPage(string, int64) ([]byte, error) {
	page := s.pages[0]
	if len(s.pages) > 1 {
		s.pages = s.pages[1:]
	}
	return page, s.err
}

func (s *fakeServer) RecentWAL() (database.WALInterval, error) { return recentWAL, s.err }

func (s *fakeServer) DescribeRelation(file database.RelationFile) (string, error) {
	if s.isOrphaned || s.err != nil {
		return "", s.err
	}
	return "table " + cmp.Or(file.DatabaseOID, "shared") + "." + file.FileNode, nil
}

func TestAnInvalidPageIsCorruptOnlyIfNothingExplainsIt(t *testing.T) {
	old, recent, garbage := invalidPage(recentWAL.Start), invalidPage(recentWAL.End), invalidPage(recentWAL.End+1)
	named := []state.CorruptFile{{Path: "base/5/16384", Relation: "table 5.16384"}}
	for name, c := range map[string]struct {
		server fakeServer // Its first page is also the one in the copy.
		want   []state.CorruptFile
	}{
		"torn read":              {fakeServer{pages: [][]byte{old, validPage(8192, 0, 1)}}, nil},
		"slow write":             {fakeServer{pages: [][]byte{old, old, old, validPage(8192, 0, 1)}}, nil},
		"stalled write":          {fakeServer{pages: [][]byte{old, recent}}, nil},
		"replaced by the WAL":    {fakeServer{pages: [][]byte{recent}}, nil},
		"truncated":              {fakeServer{pages: [][]byte{old, old[:4096]}}, nil},
		"removed":                {fakeServer{pages: [][]byte{old, nil}}, nil},
		"truncated and extended": {fakeServer{pages: [][]byte{old, make([]byte, 8192)}}, nil},
		"flipped bit":            {fakeServer{pages: [][]byte{old}}, named},
		"garbage in the header":  {fakeServer{pages: [][]byte{garbage}}, named},
		"misplaced":              {fakeServer{pages: [][]byte{validPage(8192, 1, 1)}}, named},
		"orphaned": {fakeServer{pages: [][]byte{old}, isOrphaned: true},
			[]state.CorruptFile{{Path: "base/5/16384", IsOrphaned: true}}},
		"no answer": {fakeServer{pages: [][]byte{old, nil}, err: errors.New("too many clients")},
			[]state.CorruptFile{{Path: "base/5/16384"}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			checker := Checker{Settings: defaultSettings, Server: &c.server}
			_, _ = checker.NewFileWriter("./base/5/16384").Write(c.server.pages[0])
			if !slices.Equal(checker.Corrupt, c.want) {
				t.Errorf("%s: %+v, want %+v", name, checker.Corrupt, c.want)
			}
		})
	}
}

func TestPagesAreNumberedAcrossSegmentsAndWrites(t *testing.T) {
	for _, size := range []int{1024, 8192, 32768} {
		for _, writeSize := range []int{1000, size, 1 << 20} {
			synctest.Test(t, func(t *testing.T) {
				bad := patternPage(size)
				checker := Checker{
					Settings: database.PageSettings{PageSize: size, PagesPerSegment: 6}, Server: &fakeServer{pages: [][]byte{bad}},
				}
				for file, content := range map[string][]byte{
					"base/5/7.1":  slices.Concat(validPage(size, 6, 1), bad[:size-1]),
					"global/12.2": slices.Concat(validPage(size, 12, 1), make([]byte, size), validPage(size, 14, 1), bad, bad),
				} {
					w := checker.NewFileWriter(file)
					for part := range slices.Chunk(content, writeSize) {
						_, _ = w.Write(part)
					}
				}
				want := []state.CorruptFile{{Path: "global/12.2", Block: 15, Relation: "table shared.12"}}
				if !slices.Equal(checker.Corrupt, want) {
					t.Errorf("pages of %d bytes in writes of %d: %+v", size, writeSize, checker.Corrupt)
				}
			})
		}
	}
}

func TestOnlyTablesAndIndexesAreVerified(t *testing.T) {
	for _, file := range []string{
		"base/5/16384_fsm", "base/5/16384_vm", "base/5/t3_16384", "base/5/pg_filenode.map", "base/5/PG_VERSION",
		"base/pgsql_tmp/1", "global/pg_control", "pg_xact/0000", "old/base/5/16384", "base/5/16384.bak",
	} {
		if (&Checker{Settings: defaultSettings}).NewFileWriter(file) != nil {
			t.Errorf("%s is verified", file)
		}
	}
}

func TestTheListOfCorruptFilesIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checker := Checker{Settings: defaultSettings, Server: &fakeServer{pages: [][]byte{invalidPage(1)}}}
		for node := range 2 * MaxCorruptFiles {
			if w := checker.NewFileWriter(fmt.Sprint("base/5/", node)); w != nil {
				_, _ = w.Write(invalidPage(1))
			}
		}
		if len(checker.Corrupt) != MaxCorruptFiles {
			t.Errorf("%d files are listed", len(checker.Corrupt))
		}
	})
}
