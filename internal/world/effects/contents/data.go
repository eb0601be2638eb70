package contents

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// HeldData is the function of this name. In a drill every volume is a plain one.
func (reader *Reader) HeldData(ctx context.Context, repo dataReader, d ports.DataRestore) (state.BackupData, state.StoredObject, error) {
	held, stored, err := heldData(ctx, repo, d)
	if reader.Reach.Isolated {
		held = PlainData(held)
	}
	return held, stored, err
}

func PlainData(d state.BackupData) state.BackupData {
	d.Driver, d.Options, d.Mounted, d.Shared = "", nil, false, false
	if d.Kind == state.DataVolume {
		d.Layout = nil
	} else if d.Layout != nil {
		d.Layout = &state.Layout{Real: d.Layout.Real, Links: d.Layout.Links}
	}
	return d
}

// innerData is heldData of an inner source. Its object has no snapshot, since a host's restic restores only whole sources.
func innerData(ctx context.Context, repo dataReader, d ports.DataRestore) (state.BackupData, state.StoredObject, error) {
	name, in := d.Name, *d.Inside
	d.Kind, d.Name, d.Inside = in.OuterKind(), in.Source, nil
	outer, stored, err := heldData(ctx, repo, d)
	held := outer.Narrowed(name, in)
	held.Exclude, held.Stream = host.PatternsBelow(outer.Exclude, in.Path), !IsTree(stored)
	stored.Snapshot = state.Snapshot{}
	return held, stored, err
}

// dataReader is what of a repository a restore of data reads.
type dataReader interface {
	Get(ctx context.Context, id string) (state.Backup, error)
	OpenObject(ctx context.Context, id, name string) (io.ReadCloser, error)
}

// heldData is what the backup holds of the source, with all its fields.
func heldData(ctx context.Context, repo dataReader, d ports.DataRestore) (held state.BackupData, stored state.StoredObject, err error) {
	if old, into := state.SplitRenamed(d.Name); into != "" {
		d.Name = old
		held, stored, err = heldData(ctx, repo, d)
		return held.WithoutPlace(), stored, err
	}
	if d.Inside != nil {
		return innerData(ctx, repo, d)
	}
	b, err := repo.Get(ctx, d.Backup)
	if err != nil {
		return held, stored, err
	}
	if b.Problem != nil {
		return held, stored, Damaged(d.Backup, b.Problem.Text)
	}
	is := func(o state.BackupData) bool { return o.Kind == d.Kind && o.Name == d.Name && !o.Missing }
	at := slices.IndexFunc(b.Data, is)
	if at < 0 {
		return held, stored, Damaged(d.Backup, "it does not hold "+d.Kind+"."+d.Name)
	}
	held = b.Data[at]
	in := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	if in < 0 || d.ObjectSHA256 != "" && b.Stored[in].SHA256 != d.ObjectSHA256 {
		return held, stored, Damaged(d.Backup, "the archive of "+d.Kind+"."+d.Name+" is not the one that the plan was made for")
	}
	all, err := DataFile(ctx, repo, d.Backup)
	if err != nil {
		return held, stored, err
	}
	if i := slices.IndexFunc(all, is); i >= 0 {
		held.Driver, held.Labels, held.Options, held.Apart = all[i].Driver, all[i].Labels, all[i].Options, all[i].Apart
		held.Exclude = all[i].Exclude
	}
	stored = b.Stored[in]
	stored.Snapshot = stored.Snapshot.Of(held)
	return held, stored, nil
}

// mostDataFile bounds the list of a backup's data or containers, in bytes.
const mostDataFile = 64 << 20

// DataFile reads the list of a backup's data that is encrypted beside it.
func DataFile(ctx context.Context, repo dataReader, backup string) ([]state.BackupData, error) {
	return StoredJSON[[]state.BackupData](ctx, repo, backup, state.DataObject, state.DataFile)
}

// StoredJSON decodes a file in an archive of a backup.
func StoredJSON[T any](ctx context.Context, repo dataReader, backup, name, file string) (value T, err error) {
	object, err := repo.OpenObject(ctx, backup, name)
	if err != nil {
		return value, err
	}
	defer func() { _ = object.Close() }()
	for in := tar.NewReader(object); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil && header.Name == file {
			err = json.NewDecoder(io.LimitReader(in, mostDataFile)).Decode(&value)
		}
		if err != nil {
			return value, Damaged(backup, "the list of its data can't be read: "+err.Error())
		}
	}
	_, err = io.Copy(io.Discard, object) // its digest is compared at its end
	return value, err
}

// IsTree reports whether an object stands for a snapshot of files, which the host's restic restores.
func IsTree(o state.StoredObject) bool { return o.InRestic() && !o.Snapshot.Stream }

// WithTableNames returns a backup whose contents have all tables, with their names. That needs the identity. After an
// error the backup is returned as it was.
func WithTableNames(ctx context.Context, repo *repository.Repository, b state.Backup) (state.Backup, error) {
	if !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Contents != nil }) {
		return b, nil
	}
	full, err := DataFile(ctx, repo, b.ID)
	if err != nil {
		return b, err
	}
	b.Data = slices.Clone(b.Data)
	for _, d := range full {
		if public := b.Source(d.ID()); public != nil {
			public.Contents = d.Contents
		}
	}
	return b, nil
}

// VolumeAsHeld is the volume that a restore makes where there is none.
func VolumeAsHeld(d ports.DataRestore, held state.BackupData) state.Volume {
	return state.Volume{Name: d.Volume, Driver: cmp.Or(held.Driver, "local"), Labels: held.Labels, Options: held.Options}
}
