package effects

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

var _ ports.DataRestorer = (*World)(nil)

// ReadyData reads an archive to its end and keeps nothing of it, and looks whether its
// place can take it. A snapshot of files is checked as by verify: to decrypt it here would take longer than its restore.
func (w *World) ReadyData(ctx context.Context, d ports.DataRestore) error {
	repo, err := w.repositoryToRestore(ctx, d.Repository)
	if err != nil {
		return err
	}
	defer repo.Close()
	held, stored, err := w.heldData(ctx, repo, d)
	if err != nil {
		return err
	}
	if d.Dump == nil {
		if err := w.readyPlace(ctx, d, held); err != nil {
			return err
		}
	}
	if isTree(stored) {
		return w.verifyReadable(ctx, repo, d, held)
	}
	object, err := repo.OpenSource(ctx, d.Backup, held)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, object)
	return errors.Join(err, object.Close())
}

// RestoreData brings one volume or directory back.
func (w *World) RestoreData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) (ports.DataRestored, error) {
	var out ports.DataRestored
	repo, err := w.repositoryToRestore(ctx, d.Repository)
	if err != nil {
		return out, err
	}
	defer repo.Close()
	held, stored, err := w.heldData(ctx, repo, d)
	if err != nil {
		return out, err
	}
	h, err := w.host(d.Node)
	if err != nil {
		return out, err
	}
	open := openCounted(repo.OpenSource, d.Backup, held, progress)
	if d.Dump != nil {
		return w.restoreDump(ctx, d, dumpRecord(h, d), held.Bytes, open)
	}
	if err := w.makeParents(ctx, d, held); err != nil {
		return out, err
	}
	if err := h.MakeLinks(ctx, guardOf(d), held.Links()); err != nil {
		return out, err
	}
	err = w.inPlace(ctx, d, held, func(place dataPlace) error {
		if err := w.unusedPlace(ctx, d, place); err != nil && (!d.OnlyStage || noStranger(err) != nil) {
			return err
		}
		r := hostRestore(d, place)
		r.File, r.Backup, r.SHA256, r.Bytes, r.Files = held.File, d.Backup, stored.SHA256, held.SizeOnDisk(), held.Files
		r.Apart, r.Exclude, r.OnlyStage = held.Apart, held.Exclude, d.OnlyStage
		if isTree(stored) {
			r.Snapshot = servedSnapshot(repo, d.Backup, stored, progress)
			r.Snapshot.Tree = treeOf(repo, d.Backup, held, progress)
		} else if held.Inside != nil && !held.Stream {
			r.Snapshot = &host.ResticSnapshot{ID: stored.SHA256, Tree: treeOf(repo, d.Backup, held, progress)}
		}
		r.Unused = func(ctx context.Context) error {
			if err := w.unusedPlace(ctx, d, place); err != nil {
				return err
			}
			return d.Replacing()
		}
		w.adoptCopies(ctx, repo, []ports.DataRestore{d}, []host.DataRestore{r}, progress)
		done, err := w.restoreReadable(ctx, repo, h, d, held, r, progress)
		w.asides.add(d.Node, r, done.Asides)
		out = ports.DataRestored{Place: place.path, Before: done.Before, Kept: done.Kept, Asides: done.Asides, Files: held.Files, Bytes: held.Bytes}
		if err != nil || done.Kept {
			return err
		}
		return w.setLogsAside(ctx, d, held)
	})
	return out, err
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
		return held, stored, damaged(d.Backup, b.Problem.Text)
	}
	is := func(o state.BackupData) bool { return o.Kind == d.Kind && o.Name == d.Name && !o.Missing }
	at := slices.IndexFunc(b.Data, is)
	if at < 0 {
		return held, stored, damaged(d.Backup, "it does not hold "+d.Kind+"."+d.Name)
	}
	held = b.Data[at]
	in := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == held.Object })
	if in < 0 || d.ObjectSHA256 != "" && b.Stored[in].SHA256 != d.ObjectSHA256 {
		return held, stored, damaged(d.Backup, "the archive of "+d.Kind+"."+d.Name+" is not the one that the plan was made for")
	}
	all, err := dataFile(ctx, repo, d.Backup)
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

// dataFile reads the list of a backup's data that is encrypted beside it.
func dataFile(ctx context.Context, repo dataReader, backup string) ([]state.BackupData, error) {
	return storedJSON[[]state.BackupData](ctx, repo, backup, state.DataObject, state.DataFile)
}

// storedJSON decodes a file in an archive of a backup.
func storedJSON[T any](ctx context.Context, repo dataReader, backup, name, file string) (value T, err error) {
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
			return value, damaged(backup, "the list of its data can't be read: "+err.Error())
		}
	}
	_, err = io.Copy(io.Discard, object) // its digest is compared at its end
	return value, err
}

// inPlace calls use with the place that the data belong into. A volume that is not there is made, as it was.
func (w *World) inPlace(ctx context.Context, d ports.DataRestore, held state.BackupData, use func(dataPlace) error) error {
	if d.Kind != state.DataVolume {
		return use(dataPlace{path: d.Path})
	}
	v, err := w.volume(ctx, d.Node, d.Volume)
	if err != nil || v.Looked != state.Present || v.Directory() == "" { // to make or mount one needs the host's guard
		err = w.guardedEngine(ctx, d.Node, guardOf(d), func(ctx context.Context, c *engine.Client) (err error) {
			v, err = volumeOf(ctx, c, d, held)
			return err
		})
	}
	if err != nil {
		return err
	}
	return w.inVolume(ctx, d.Node, v, use)
}

// besidePaths asks the hosts of directories which others are the same. Of one that can't be
// asked now the text counts: before anything is replaced there its containers are looked at.
func (w *World) besidePaths(ctx context.Context, held ports.Withheld) func([]string) map[string][]string {
	return func(dirs []string) map[string][]string {
		all := map[string][]string{}
		paths, hosts := map[string][]string{}, map[string]state.Host{}
		for i, on := range held.On {
			paths[on.Name], hosts[on.Name] = append(paths[on.Name], held.Paths[i]), on
		}
		for _, node := range slices.Sorted(maps.Keys(paths)) {
			h, err := w.host(node)
			if err != nil {
				continue
			}
			call, cancel := context.WithTimeout(ctx, forceTimeout)
			byPlace, _ := h.BesideEach(call, hosts[node].MachineID, paths[node], dirs)
			cancel()
			for _, place := range paths[node] {
				for dir, name := range byPlace[place] {
					all[dir] = lists.AppendNew(all[dir], name)
				}
			}
		}
		return all
	}
}

func volumeOf(ctx context.Context, c *engine.Client, d ports.DataRestore, held state.BackupData) (state.Volume, error) {
	v, err := c.Volume(ctx, d.Volume)
	if err != nil || v.Looked != state.Absent {
		return v, err
	}
	if optionsWithheld(held) {
		return v, notMakeable(d, optionsUnknown)
	}
	err = c.CreateVolume(ctx, volumeAsHeld(d, held))
	if engineSilent(err) || ctx.Err() != nil {
		return v, cmp.Or(err, ctx.Err())
	}
	if err != nil {
		return v, notMakeable(d, err.Error())
	}
	if v, err = c.Volume(ctx, d.Volume); err == nil && v.Looked != state.Present {
		err = fmt.Errorf("the volume %s was removed as soon as it was made", d.Volume)
	}
	return v, err
}

// volumeAsHeld is the volume that a restore makes where there is none.
func volumeAsHeld(d ports.DataRestore, held state.BackupData) state.Volume {
	return state.Volume{Name: d.Volume, Driver: cmp.Or(held.Driver, "local"), Labels: held.Labels, Options: held.Options}
}

func engineSilent(err error) bool {
	return errors.Is(err, engine.ErrUnreachable) || errors.Is(err, engine.ErrUndecided)
}

const optionsUnknown = "the backup does not hold the options of its driver"

func notMakeable(d ports.DataRestore, why string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.DataUnfit, Node: d.Node, Summary: "The volume " + d.Volume + " can't be restored",
		Detail: fmt.Sprintf("%s has no such volume, and it can't be made as it was: %s.", d.Node, why),
		Remedy: "Make it there with the driver and the options that it is to have, then apply again: docker volume create " + d.Volume}
}

// sourceOpener is a repository's OpenSource or OpenStream.
type sourceOpener func(ctx context.Context, backup string, held state.BackupData) (io.ReadCloser, error)

// openCounted returns a function that opens a source as an archive.
func openCounted(open sourceOpener, backup string, held state.BackupData, progress func(ports.StoreProgress)) func(context.Context) (io.ReadCloser, error) {
	return func(ctx context.Context) (io.ReadCloser, error) {
		object, err := open(ctx, backup, held)
		if err != nil {
			return nil, err
		}
		return readCounted(object, held.Bytes, progress), nil
	}
}

// readCounted tells how much of an archive was read.
func readCounted(r io.ReadCloser, total int64, progress func(ports.StoreProgress)) io.ReadCloser {
	a := &countedArchive{Closer: r, total: total, scale: 1}
	a.Reader = counting(r, ports.StageStore, total, func(p ports.StoreProgress) {
		p.Bytes = int64(float64(p.Bytes) * a.scale)
		progress(p)
	})
	return a
}

// countedArchive counts in plain bytes, also while it is read compressed.
type countedArchive struct {
	io.Reader
	io.Closer
	total int64
	scale float64
}

// StayCompressed is host.CompressedArchive's.
func (a *countedArchive) StayCompressed() (size int64) {
	if archive, can := a.Closer.(host.CompressedArchive); can {
		size = archive.StayCompressed()
	}
	if size > 0 {
		a.scale = float64(a.total) / float64(size)
	}
	return size
}

// Aliases asks each host of the places once.
func (w *World) Aliases(ctx context.Context, places []ports.DataRestore, dirs []string) (map[string][]string, error) {
	paths, machines := map[string][]string{}, map[string]string{}
	for _, d := range places {
		paths[d.Node], machines[d.Node] = append(paths[d.Node], d.Path), d.Host.MachineID
	}
	aliases := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(paths)) {
		h, err := w.host(node)
		if err != nil {
			return nil, err
		}
		byPlace, err := h.BesideEach(ctx, machines[node], paths[node], dirs)
		if err != nil {
			return nil, err
		}
		for _, names := range byPlace {
			for dir, name := range names {
				if name != dir && !slices.Contains(aliases[dir], name) {
					aliases[dir] = append(aliases[dir], name)
				}
			}
		}
	}
	return aliases, nil
}
