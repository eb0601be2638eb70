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

// survey notes what the copy of a database will lack. A pause needs no shell in the container, so only a tool fails by it.
func (r *Reader) survey(ctx context.Context, node string, db *foundDatabase) error {
	kind := database.Named(db.Kind)
	if kind.Omissions == nil || db.Method == state.ByReading {
		return nil
	}
	var output strings.Builder
	_, err := r.inDatabase(ctx, node, db.server, engine.Exec{Args: kind.SurveyCommand(db.server.Directory), Stdout: &output})
	if err != nil && db.IsByTool() {
		return err
	}
	db.survey = kind.ParseSurvey(output.String(), db.Method)
	db.Lacks, db.Libraries, db.Role = db.survey.Words(), db.survey.Libraries, db.survey.Role
	return nil
}

// lackNotes names what the copy lacks. The names are of the data, so no manifest has them.
func (db foundDatabase) lackNotes() (notes []string) {
	for _, lack := range db.survey.Lacks {
		note := fmt.Sprintf("the copy of %s lacks %s", db.Words(), lack.Words)
		if len(lack.Names) > 0 {
			note += ": " + words.Few(lack.Names, 8)
		}
		notes = append(notes, note)
	}
	return notes
}

// linkAdder passes on the entries of a tool's copy, and then adds the symbolic links that the tool has skipped.
type linkAdder struct {
	EntryWriter
	dir   string
	links []database.Link
	last  tar.Header
}

// WriteHeader begins an entry. The tool makes a directory of some links.
func (a *linkAdder) WriteHeader(h *tar.Header) error {
	a.last = *h
	a.links = slices.DeleteFunc(a.links, func(l database.Link) bool { return path.Join(a.dir, l.Path) == path.Clean(h.Name) })
	return a.EntryWriter.WriteHeader(h)
}

func (a *linkAdder) addLinks() error {
	for _, l := range a.links {
		link := tar.Header{Typeflag: tar.TypeSymlink, Name: a.dir + "/" + path.Clean(l.Path), Linkname: l.Target, Mode: 0o777,
			Uid: a.last.Uid, Gid: a.last.Gid, ModTime: a.last.ModTime, Format: tar.FormatPAX}
		if err := a.EntryWriter.WriteHeader(&link); err != nil {
			return err
		}
	}
	return nil
}
