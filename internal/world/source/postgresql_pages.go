package source

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/pgpages"
)

// Both of PostgreSQL's copy methods verify the data pages with package pgpages, while the backup is open on the server.
// pg_basebackup's own verification is turned off: it overlooks a page whose header is garbage, and it reports a corrupt
// page as a failure of the whole copy.

// pageQueryTimeout limits each question to a server about its pages.
const pageQueryTimeout = 30 * time.Second

func (r *Reader) pageClient(ctx context.Context, node string, server state.LocalDatabase, pageSize int) database.PageClient {
	run := func(command []string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, pageQueryTimeout)
		defer cancel()
		var output strings.Builder
		e := engine.ExecRequest{Args: command, Stdout: &output, GuaranteesCompleteOutput: true}
		_, err := r.execInDatabaseContainer(ctx, node, server, e)
		return output.String(), err
	}
	return database.PageClient{Directory: server.Directory, PageSize: pageSize, Run: run}
}

// preparePageCheck sets db.Pages if db is a PostgreSQL server whose pages can be verified. The copy method then fills
// in the result, which all copies of db share.
func (r *Reader) preparePageCheck(ctx context.Context, node string, db *foundDatabase) (err error) {
	if db.Method != database.ByBaseBackup || db.HasEncryptedPages() {
		return nil
	}
	if db.pageSettings, err = r.pageClient(ctx, node, db.server, 0).Settings(); db.pageSettings.HasChecksums {
		db.Pages = &state.PageCheck{}
	}
	return err
}

// pageVerifyingWriter forwards the tar entries of pg_basebackup's copy, and verifies the pages in them.
type pageVerifyingWriter struct {
	TarEntryWriter
	dir     string // dir is the data directory's path in the archive.
	checker *pgpages.Checker
	result  *state.PageCheck
	file    *pgpages.FileWriter // file is nil unless the current entry is verified.
}

// withPageCheck returns a writer that forwards a database's copy to out, and records its corrupt files in db.Pages.
func (r *Reader) withPageCheck(ctx context.Context, node string, db foundDatabase, out TarEntryWriter) TarEntryWriter {
	if db.Pages == nil {
		return out
	}
	checker := &pgpages.Checker{Settings: db.pageSettings, Server: r.pageClient(ctx, node, db.server, db.pageSettings.PageSize)}
	return &pageVerifyingWriter{TarEntryWriter: out, dir: db.pathsInSource[0], checker: checker, result: db.Pages}
}

// WriteHeader begins the next entry.
func (w *pageVerifyingWriter) WriteHeader(h *tar.Header) error {
	file, err := filepath.Rel(w.dir, h.Name)
	if err != nil {
		return err
	}
	w.file = w.checker.NewFileWriter(file)
	return w.TarEntryWriter.WriteHeader(h)
}

// Write verifies and forwards a part of the current entry's content.
func (w *pageVerifyingWriter) Write(p []byte) (int, error) {
	if w.file != nil {
		_, _ = w.file.Write(p)
		w.result.CorruptFiles = w.checker.Corrupt
	}
	return w.TarEntryWriter.Write(p)
}

// verifyPostgresPages verifies the files that restic has read for the open PostgreSQL backups. It must run before these
// are stopped, so that their WAL replaces any page that the server has rewritten or removed since restic read it.
func (b *snapshotBatch) verifyPostgresPages(ctx context.Context) {
	parallel.Each(b.itemsWithPostgresBackup(), maxConcurrentSources, func(it *batchItem) {
		if db := it.postgresWithOpenBaseBackup; db.Pages != nil {
			if err := b.verifyPagesOnHost(ctx, it, db); err != nil {
				it.failPostgresBackup(fmt.Errorf("its pages can't be verified: %w", err))
			}
		}
	})
}

func (b *snapshotBatch) verifyPagesOnHost(ctx context.Context, it *batchItem, db *foundDatabase) error {
	q := verifyPagesRequest{Folder: it.snapshotFolder.Name, Settings: db.pageSettings}
	for _, earlier := range b.earlierBackups.DatabasesInSnapshot(it.parentSnapshotID, it.req.Source.ID()) {
		if earlier.Directory == db.Directory && earlier.Pages != nil {
			q.Earlier = *earlier.Pages
		}
	}
	for bytesRead := int64(0); ; {
		a, err := b.helper.call(ctx, helperRequest{VerifyPages: &q})
		switch {
		case err != nil:
			return err
		case a.Pages == nil:
			return errors.New("requeen's helper sent an unexpected response: RQ_HELPER may name another version")
		case a.Pages.IsDone:
			db.Pages.CorruptFiles = a.Pages.CorruptFiles
			if isComplete := len(a.Pages.CorruptFiles) < pgpages.MaxCorruptFiles; isComplete {
				db.Pages.At = it.observedAt.UTC()
			}
			return nil
		case a.Pages.BytesRead > bytesRead:
			bytesRead = a.Pages.BytesRead
			b.addProgress(1)
		}
	}
}
