package source

import (
	"context"
	"os"
	"path"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/pgpages"
	"github.com/requeen/requeen/internal/world/host"
)

// verifyPagesRequest asks the helper to verify the pages of a source with an open PostgreSQL backup. It is repeated
// until the answer has IsDone.
type verifyPagesRequest struct {
	Folder   string
	Settings database.PageSettings
	Earlier  state.PageCheck // Earlier is the check that belongs to restic's parent snapshot.
}

type verifyPagesProgress struct {
	IsDone       bool
	BytesRead    int64
	CorruptFiles []state.CorruptFile
}

// pageProgressInterval is how long the helper verifies pages before it reports its progress.
const pageProgressInterval = 5 * time.Second

// pageVerification is the helper's state while it verifies the pages of one server.
type pageVerification struct {
	directory pgpages.Directory
	checker   pgpages.Checker
	ended     chan error
}

// serverWithLocalFiles is a server whose pages are read on the host, and not in its container.
type serverWithLocalFiles struct {
	database.PageClient
	directory *pgpages.Directory
}

// ReadPage implements pgpages.Server.
func (s serverWithLocalFiles) ReadPage(file string, index int64) ([]byte, error) {
	return s.directory.ReadPage(file, index, s.PageSize)
}

func (h *helperServer) verifyPages(ctx context.Context, q verifyPagesRequest) (*verifyPagesProgress, error) {
	t := h.trackedSource(q.Folder)
	b := t.postgresBackup
	if b.pages == nil {
		b.pages = &pageVerification{ended: make(chan error, 1)}
		go func() { b.pages.ended <- h.verifyDataDirectory(ctx, t, q) }()
	}
	select {
	case <-time.After(pageProgressInterval):
		return &verifyPagesProgress{BytesRead: b.pages.directory.BytesRead.Load()}, nil
	case err := <-b.pages.ended:
		// A repair below the file system leaves the timestamps as they are. The next backup has to read the file anyway.
		for _, file := range b.pages.checker.Corrupt {
			b.addedEntries = append(b.addedEntries, changes.Entry{Path: path.Join(b.request.Directory, file.Path), IsStale: true})
		}
		return &verifyPagesProgress{IsDone: true, CorruptFiles: b.pages.checker.Corrupt}, err
	}
}

func (h *helperServer) verifyDataDirectory(ctx context.Context, t *trackedSource, q verifyPagesRequest) error {
	started, v := t.postgresBackup.request, t.postgresBackup.pages
	pool, err := host.NewLocalPool(started.Node, started.Socket)
	if err != nil {
		return err
	}
	defer func() { _ = pool.Close() }()
	if v.directory.Root, err = os.OpenRoot(path.Join(t.Path, started.Directory)); err != nil {
		return err
	}
	defer func() { _ = v.directory.Root.Close() }()
	client := New(h.newAccess(pool)).pageClient(ctx, started.Node, started.Server, q.Settings.PageSize)
	v.directory.Earlier = q.Earlier
	v.checker = pgpages.Checker{Settings: q.Settings, Server: serverWithLocalFiles{client, &v.directory}}
	return v.directory.Verify(ctx, &v.checker)
}
