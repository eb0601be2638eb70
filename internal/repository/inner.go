package repository

import (
	"context"
	"errors"
	"io"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// MeasureOwned returns those of the paths that a backup's directory has as a file or folder, with their sizes.
func (r *Repository) MeasureOwned(ctx context.Context, id string, outer state.BackupData, paths []state.OwnedPath) (held []state.OwnedPath, err error) {
	choice := archive.NewChoice(lists.Map(paths, func(o state.OwnedPath) string { return o.Path }))
	err = r.CopyChosen(ctx, id, outer, choice, nil)
	if err != nil && !errors.As(err, new(*archive.MissingError)) && !errors.As(err, new(*archive.UnlinkedError)) {
		return nil, err
	}
	for i, o := range paths {
		if size := choice.Sizes[i]; size.Entries > 0 && size.Kind != archive.EntryLink && size.Kind != archive.EntryOther {
			o.File, o.Files, o.Bytes = size.Kind == archive.EntryFile || size.Kind == archive.EntrySame, size.Entries, size.Bytes
			held = append(held, o)
		}
	}
	return held, nil
}

// openInner returns the archive of an inner source. Closing it ends the reading.
func (r *Repository) openInner(ctx context.Context, id string, d state.BackupData) io.ReadCloser {
	top := d.Inside.Path
	d.Kind, d.Name, d.File, d.Inside = d.Inside.OuterKind(), d.Inside.Source, false, nil
	chosen, toChosen := io.Pipe()
	renamed, toRenamed := io.Pipe()
	go func() {
		_ = toChosen.CloseWithError(r.CopyChosen(ctx, id, d, archive.NewChoice([]string{top}), toChosen))
	}()
	go func() { _, _ = toRenamed.CloseWithError(archive.CopySubtree(toRenamed, chosen, top)), chosen.Close() }()
	return renamed
}
