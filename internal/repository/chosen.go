package repository

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// CopyChosen writes some files of a backup's volume or directory as a tar archive, which is whole only if there is
// no error. With a nil writer it only counts them in the choice. Of an incremental backup it reads just these
// files; an archive or a stream is read to its end.
func (r *Repository) CopyChosen(ctx context.Context, id string, d state.BackupData, choice *archive.Choice, to io.Writer) error {
	b, o, err := r.object(ctx, id, d.Object)
	if err != nil {
		return err
	}
	if o.Snapshot = o.Snapshot.Of(d); !o.InRestic() || o.Snapshot.Stream {
		stream, err := r.openObject(ctx, id, o, b.PlainStored, b.Recipients)
		if err != nil {
			return err
		}
		defer func() { _ = stream.Close() }()
		if to == nil {
			to = io.Discard
		}
		return choice.Copy(to, stream)
	}
	password, err := r.password(ctx, id, o, b.PlainStored, b.Recipients)
	if err != nil {
		return err
	}
	chosen, err := r.restic(o.Snapshot.Repository, password).Choose(ctx, o.Snapshot.ID, o.Snapshot.Folder, choice)
	if err == nil && choice.Err() == nil && to != nil {
		err = chosen.WriteArchive(ctx, to, func(in io.Reader) io.Reader { return &counting{ctx: ctx, r: in, tell: r.opts.Reads} })
	}
	if err != nil {
		return r.resticFailed("reading "+o.Snapshot.Repository+" for backup "+id, err)
	}
	return choice.Err()
}
