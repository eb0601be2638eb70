package repository

import (
	"context"
	"errors"
	"io"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// MeasurePathsInSource returns those of paths that exist as a file or directory within the backed-up directory outer, with
// their type, entry count and size filled in.
func (r *Repository) MeasurePathsInSource(
	ctx context.Context, id string, outer state.BackupData, paths []state.OwnedPath,
) (held []state.OwnedPath, err error) {
	choice := archive.NewSelection(lists.Map(paths, func(o state.OwnedPath) string { return o.Path }))
	err = r.WriteSelectedFiles(ctx, id, outer, choice, nil)
	if err != nil && !errors.As(err, new(*archive.MissingPathsError)) &&
		!errors.As(err, new(*archive.UnselectedLinkTargetError)) {
		return nil, err
	}
	for i, o := range paths {
		size := choice.SizePerPath[i]
		if size.Entries <= 0 || size.Kind == archive.EntryLink || size.Kind == archive.EntryOther {
			continue
		}
		o.File = size.Kind == archive.EntryFile || size.Kind == archive.EntrySame
		o.Files, o.Bytes = size.Entries, size.Bytes
		held = append(held, o)
	}
	return held, nil
}

// openInnerSource returns the tar archive of an inner source, which is a path within a larger backed-up directory that
// is restored on its own. Closing the reader stops the download.
func (r *Repository) openInnerSource(ctx context.Context, id string, d state.BackupData) io.ReadCloser {
	top := d.Inside.Path
	d.Kind, d.Name = d.Inside.OuterKind(), d.Inside.Source
	d.File = false
	d.Inside = nil
	chosen, toChosen := io.Pipe()
	renamed, toRenamed := io.Pipe()
	go func() {
		_ = toChosen.CloseWithError(r.WriteSelectedFiles(ctx, id, d, archive.NewSelection([]string{top}), toChosen))
	}()
	go func() {
		_ = toRenamed.CloseWithError(archive.CopySubtree(toRenamed, chosen, top))
		_ = chosen.Close()
	}()
	return renamed
}
