package repository

import (
	"cmp"
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// WriteSelectedFiles writes the files that choice selects from a backed-up volume or directory as a tar archive. The archive is
// complete only if the error is nil. If to is nil, the files are only counted in choice. From a restic snapshot only
// the selected files are read, but a source that is stored as one archive is read to its end.
func (r *Repository) WriteSelectedFiles(
	ctx context.Context, id string, d state.BackupData, choice *archive.Selection, to io.Writer,
) error {
	b, o, err := r.object(ctx, id, d.Object)
	if err != nil {
		return err
	}
	o.Snapshot = o.Snapshot.Of(d)
	if !o.InRestic() || o.Snapshot.Stream {
		stream, err := r.OpenSource(ctx, id, d)
		if err != nil {
			return err
		}
		defer func() { _ = stream.Close() }()
		if to == nil {
			to = io.Discard
		}
		return choice.CopySelectedEntries(to, stream)
	}
	password, err := r.resticPasswordWithFallback(ctx, id, o, b.PlainStored, b.Recipients)
	if err != nil {
		return err
	}
	out := &ResumingWriter{To: to}
	copyFrom := func(repo restic.Repository, snapshot string) error {
		choice.CountOnly = to == nil
		chosen, err := repo.SelectFiles(ctx, snapshot, o.Snapshot.Folder, choice)
		if err == nil && choice.Err() == nil && to != nil {
			err = chosen.WriteArchive(ctx, out, func(in io.Reader) io.Reader {
				return &wait.Reader{Ctx: ctx, R: in, Report: r.opts.Reads}
			})
		}
		if err != nil {
			return r.wrapResticError("reading "+o.Snapshot.Repository+" for backup "+id, err)
		}
		return nil
	}
	if err = copyFrom(r.resticRepository(o.Snapshot.Repository, password), o.Snapshot.ID); err == nil || out.err != nil {
		return cmp.Or(err, choice.Err())
	}
	s, err := r.salvageWithoutLoss(ctx, err, id, d, restic.SalvageScope{Paths: choice.RequestedPaths(), NamesOnly: to == nil})
	if err != nil {
		return err
	}
	*choice = *archive.NewSelection(choice.RequestedPaths())
	out.Rewind()
	return cmp.Or(copyFrom(s.Repository, s.SnapshotID), choice.Err())
}
