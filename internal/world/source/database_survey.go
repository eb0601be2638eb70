package source

import (
	"archive/tar"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// queryDatabaseCopyOmissions asks a database server what its copy will lack, and records the answer in db. A failure is an error
// only if the database's own tool makes the copy, because a copy during a pause needs no shell in the container.
func (r *Reader) queryDatabaseCopyOmissions(ctx context.Context, node string, db *foundDatabase) error {
	kind := database.KindByName(db.Kind)
	if kind.PossibleCopyOmissions == nil || db.Method == state.ByReading {
		return nil
	}
	var output strings.Builder
	e := engine.ExecRequest{Args: kind.CopyCoverageSurveyCommand(db.server.Directory), Stdout: &output}
	_, err := r.execInDatabaseContainer(ctx, node, db.server, e)
	if err != nil && db.IsByTool() {
		return err
	}
	db.survey = kind.ParseSurvey(output.String(), db.Method)
	db.Lacks = db.survey.DescribeOmissions()
	db.Libraries = db.survey.Libraries
	db.Role = db.survey.Role
	db.Timeline = db.survey.Timeline
	return nil
}

// omissionMessages returns a message for each kind of object that the database's copy lacks. The messages include
// object names, which are user data and therefore appear in no manifest.
func (db foundDatabase) omissionMessages() (notes []string) {
	for _, lack := range db.survey.Lacks {
		note := fmt.Sprintf("the copy of %s lacks %s", db.DisplayName(), lack.Words)
		if len(lack.Names) > 0 {
			note += ": " + words.Few(lack.Names, 8)
		}
		notes = append(notes, note)
	}
	return notes
}

// symlinkAppender forwards the tar entries of a copy that a database's tool has made, and afterwards adds the symbolic
// links that the tool has skipped.
type symlinkAppender struct {
	TarEntryWriter
	dir          string
	pendingLinks []database.Link
	lastHeader   tar.Header
}

// WriteHeader forwards an entry's header, and drops any pending link with the same path, because the tool stores some
// links as directories.
func (a *symlinkAppender) WriteHeader(h *tar.Header) error {
	a.lastHeader = *h
	a.pendingLinks = slices.DeleteFunc(a.pendingLinks, func(l database.Link) bool {
		return path.Join(a.dir, l.Path) == path.Clean(h.Name)
	})
	return a.TarEntryWriter.WriteHeader(h)
}

func (a *symlinkAppender) addLinks() error {
	for _, l := range a.pendingLinks {
		link := tar.Header{
			Typeflag: tar.TypeSymlink, Name: a.dir + "/" + path.Clean(l.Path), Linkname: l.Target, Mode: 0o777,
			Uid: a.lastHeader.Uid, Gid: a.lastHeader.Gid, ModTime: a.lastHeader.ModTime, Format: tar.FormatPAX,
		}
		if err := a.TarEntryWriter.WriteHeader(&link); err != nil {
			return err
		}
	}
	return nil
}
