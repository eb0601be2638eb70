package database

import (
	_ "embed" // the script
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
)

//go:embed postgresql_pages.sh
var pagesScript string

// PageSettings holds the settings of a PostgreSQL server that are needed to verify its data pages.
type PageSettings struct {
	HasChecksums    bool
	PageSize        int // PageSize is in bytes.
	PagesPerSegment int64
	StartedAt       time.Time // StartedAt is the time at which the server started, rounded up to a second.
}

// WALInterval is the part of the WAL from the start of the last completed checkpoint to the current end.
type WALInterval struct{ Start, End uint64 }

// RelationFile is a file of a PostgreSQL table or index.
type RelationFile struct {
	Path string // Path is relative to the data directory.
	// DatabaseOID and FileNode are the numbers in Path. DatabaseOID is "" for a shared catalog.
	DatabaseOID, FileNode string
}

// PageClient asks a running PostgreSQL server about its data pages.
type PageClient struct {
	Directory string // Directory is the data directory in the server's container.
	PageSize  int    // PageSize is needed only by ReadPage.
	// Run runs a command in the server's container as the server's user, and returns its standard output.
	Run func(command []string) (string, error)
}

func (c PageClient) call(function string, args ...string) (string, error) {
	kind := postgreSQL
	kind.ShellFunctions += pagesScript
	return c.Run(kind.scriptCommand(function, args...))
}

// Settings returns the server's page settings.
func (c PageClient) Settings() (s PageSettings, _ error) {
	output, err := c.call("page_settings", c.Directory)
	if err != nil {
		return s, err
	}
	var checksums string
	var startedAt int64
	_, err = fmt.Sscan(output, &checksums, &s.PageSize, &s.PagesPerSegment, &startedAt)
	isPageSize := s.PageSize > 0 && s.PageSize <= 32<<10 && s.PageSize%(1<<10) == 0
	if err != nil || !isPageSize || s.PagesPerSegment <= 0 {
		return PageSettings{}, fmt.Errorf("the server's page settings %q can't be read", output)
	}
	s.HasChecksums, s.StartedAt = checksums == "on", time.Unix(startedAt, 0)
	return s, nil
}

// RecentWAL returns the WAL that has been written since the last completed checkpoint began.
func (c PageClient) RecentWAL() (recent WALInterval, _ error) {
	output, err := c.call("recent_wal", c.Directory)
	if err == nil {
		_, err = fmt.Sscan(output, &recent.Start, &recent.End)
	}
	return recent, err
}

// ReadPage returns the page at an index of a file in the data directory. The result is shorter than a page if the file
// is gone, or ends before the page does.
func (c PageClient) ReadPage(file string, index int64) ([]byte, error) {
	page, err := c.call("read_page", path.Join(c.Directory, file), strconv.Itoa(c.PageSize), strconv.FormatInt(index, 10))
	return []byte(page), err
}

// DescribeRelation returns a phrase such as "table shop.orders" or "index shop.orders_pkey of table shop.orders". It
// returns "" if the file belongs to no table or index.
func (c PageClient) DescribeRelation(file RelationFile) (string, error) {
	output, err := c.call("describe_relation", c.Directory, file.DatabaseOID, file.FileNode)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(output), nil
}
