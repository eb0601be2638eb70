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

// FindBackedUpSource returns a backup's record of the source that d restores, and the stored object that contains the
// source's data. In a drill's sandbox and in a copy, every volume is returned as a plain local volume.
func (reader *Reader) FindBackedUpSource(
	ctx context.Context, repo backupReader, d ports.DataRestore,
) (state.BackupData, state.StoredObject, error) {
	held, stored, err := findBackedUpSource(ctx, repo, d)
	if reader.Reach.InDrillSandbox || reader.Reach.CopyOf != nil {
		held = WithPlainLocalStorage(held)
	}
	return held, stored, err
}

// WithPlainLocalStorage returns a source without its volume driver, driver options and shared storage, so that a drill
// or a copy restores it to plain local storage.
func WithPlainLocalStorage(d state.BackupData) state.BackupData {
	d.Driver, d.Options, d.Mounted, d.Shared = "", nil, false, false
	if d.Kind == state.DataVolume {
		d.Layout = nil
	} else if d.Layout != nil {
		d.Layout = &state.Layout{Real: d.Layout.Real, Links: d.Layout.Links}
	}
	return d
}

// findInnerSource returns a backup's record of a source that is a folder inside another source, and the outer source's
// stored object. The object is returned without its snapshot, because restic on a host restores only whole sources.
func findInnerSource(
	ctx context.Context, repo backupReader, d ports.DataRestore,
) (state.BackupData, state.StoredObject, error) {
	name, in := d.Name, *d.Inside
	d.Kind, d.Name, d.Inside = in.OuterKind(), in.Source, nil
	outer, stored, err := findBackedUpSource(ctx, repo, d)
	held := outer.Narrowed(name, in)
	held.Exclude = host.ExcludePatternsForSubdirectory(outer.Exclude, in.Path)
	held.Stream = !IsPerFileResticSnapshot(stored)
	stored.Snapshot = state.Snapshot{}
	return held, stored, err
}

// backupReader is the part of a repository that is needed to read a backup's manifest and objects.
type backupReader interface {
	GetBackup(ctx context.Context, id string) (state.Backup, error)
	OpenObject(ctx context.Context, id, name string) (io.ReadCloser, error)
}

// findBackedUpSource returns a backup's record of the source that d restores, including the fields that are stored
// encrypted, and the stored object that contains the source's data. It fails if that object is not the one that the
// plan was made for.
func findBackedUpSource(
	ctx context.Context, repo backupReader, d ports.DataRestore,
) (held state.BackupData, stored state.StoredObject, err error) {
	if old, into := state.SplitSourceAndRestoreTarget(d.Name); into != "" {
		d.Name = old
		held, stored, err = findBackedUpSource(ctx, repo, d)
		return held.WithoutPlace(), stored, err
	}
	if d.Inside != nil {
		return findInnerSource(ctx, repo, d)
	}
	b, err := repo.GetBackup(ctx, d.Backup)
	if err != nil {
		return held, stored, err
	}
	if b.Problem != nil {
		return held, stored, DamagedBackupError(d.Backup, b.Problem.Text)
	}
	isSource := func(o state.BackupData) bool { return o.Kind == d.Kind && o.Name == d.Name && !o.Missing }
	sourceIndex := slices.IndexFunc(b.Data, isSource)
	if sourceIndex < 0 {
		return held, stored, DamagedBackupError(d.Backup, "it does not hold "+d.Kind+"."+d.Name)
	}
	held = b.Data[sourceIndex]
	objectIndex := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	isUnplanned := objectIndex >= 0 && d.ObjectSHA256 != "" && b.Stored[objectIndex].SHA256 != d.ObjectSHA256
	if objectIndex < 0 || isUnplanned {
		return held, stored, DamagedBackupError(d.Backup,
			"the archive of "+d.Kind+"."+d.Name+" is not the one that the plan was made for")
	}
	all, err := ReadEncryptedSourceList(ctx, repo, d.Backup)
	if err != nil {
		return held, stored, err
	}
	if i := slices.IndexFunc(all, isSource); i >= 0 {
		held.Driver, held.Labels, held.Options, held.Apart = all[i].Driver, all[i].Labels, all[i].Options, all[i].Apart
		held.Exclude = all[i].Exclude
	}
	stored = b.Stored[objectIndex]
	stored.Snapshot = stored.Snapshot.Of(held)
	return held, stored, nil
}

// maxStoredJSONBytes is the maximum number of bytes that are read from a backup's JSON list of sources or containers.
const maxStoredJSONBytes = 64 << 20

// ReadEncryptedSourceList reads a backup's encrypted list of sources, which includes the fields that the public
// manifest omits.
func ReadEncryptedSourceList(ctx context.Context, repo backupReader, backup string) ([]state.BackupData, error) {
	return ReadStoredJSON[[]state.BackupData](ctx, repo, backup, state.DataObject, state.DataFile)
}

// ReadStoredJSON decodes a JSON file inside the tar archive that a backup stores under the given name. It returns the
// zero value if the archive has no such file.
func ReadStoredJSON[T any](ctx context.Context, repo backupReader, backup, name, file string) (value T, err error) {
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
			err = json.NewDecoder(io.LimitReader(in, maxStoredJSONBytes)).Decode(&value)
		}
		if err != nil {
			return value, DamagedBackupError(backup, "the list of its data can't be read: "+err.Error())
		}
	}
	_, err = io.Copy(io.Discard, object) // the digest is only verified at the object's end
	return value, err
}

// IsPerFileResticSnapshot reports whether a stored object is a restic snapshot of individual files, as opposed to an archive or
// a single stream. Restic on the host restores such snapshots.
func IsPerFileResticSnapshot(o state.StoredObject) bool { return o.InRestic() && !o.Snapshot.Stream }

// WithDecryptedTableNames returns a copy of b whose database contents list all tables with their names. The names are encrypted,
// so the repository needs its identity. After an error, b is returned unchanged.
func WithDecryptedTableNames(ctx context.Context, repo *repository.Repository, b state.Backup) (state.Backup, error) {
	if !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Contents != nil || d.HasCorruptPages() }) {
		return b, nil
	}
	full, err := ReadEncryptedSourceList(ctx, repo, b.ID)
	if err != nil {
		return b, err
	}
	b.Data = slices.Clone(b.Data)
	for _, d := range full {
		if public := b.Source(d.ID()); public != nil {
			public.Contents, public.Databases = d.Contents, d.Databases
		}
	}
	return b, nil
}

// VolumeToCreateForRestore returns the volume that a restore creates if the target volume does not exist. It has the target's
// name, and the driver, labels and options from the backup.
func VolumeToCreateForRestore(d ports.DataRestore, held state.BackupData) state.Volume {
	return state.Volume{
		Name: d.Volume, Driver: cmp.Or(held.Driver, "local"), Labels: held.Labels, Options: held.Options,
	}
}
