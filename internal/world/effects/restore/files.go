package restore

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/application/traefik"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// RestoreFiles restores individual files of a volume or directory, and sets aside the files that it replaces. It fails
// if the volume does not exist, instead of creating it.
func (e *Effects) RestoreFiles(
	ctx context.Context, d ports.DataRestore, paths []string, bytes int64, progress func(ports.StoreProgress),
) (out ports.FilesRestored, err error) {
	if len(d.Routes) > 0 && e.Reach.InDrillSandbox { // a drill has no proxy
		return out, nil
	}
	reads := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n}) }
	repo, err := e.Reach.OpenRepositoryWith(ctx, d.Repository, func(o *repository.Options) {
		o.Reads, o.Reuse = reads, repository.ReuseAnswers
		o.Salvage = e.Reach.Salvage
	})
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	held, _, err := e.Contents.FindBackedUpSource(ctx, repo, d)
	if err != nil {
		return out, err
	}
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return out, err
	}
	write := func(to io.Writer) error {
		return repo.WriteSelectedFiles(ctx, d.Backup, held, archive.NewSelection(paths), to)
	}
	if len(d.Routes) > 0 {
		merged, err := mergeTraefikMiddlewares(ctx, h, d.Routes, write)
		if err != nil || merged == nil {
			return out, err
		}
		write = func(to io.Writer) error { _, err := to.Write(merged); return err }
	}
	whole := "Restore all of it: " + cmdline.ApplyRestore(d.Backup, held.ID()).String()
	d.Replace = len(d.Routes) == 0 // the middlewares file is not replaced; it only gains entries
	restore := func(place reach.DataLocation) error {
		if err := e.checkSymlinksUnchanged(ctx, h, d, held, place); err != nil {
			return err
		}
		done, err := h.RestoreFiles(ctx, host.FilesRestore{
			Guard: hostGuard(d), ID: dataRestoreID(d) + singleFilesRestoreIDSuffix,
			TargetDir: place.Path, TemporaryMount: place.Mounted,
			RelativePaths: paths, Bytes: bytes, BeforeReplace: d.Replacing, WriteArchive: write,
		})
		out = ports.FilesRestored{
			Added: done.Added, Replaced: done.Replaced, Unchanged: done.Unchanged, Asides: done.Asides,
		}
		if done.Database != "" {
			return diag.Diagnostic{
				Severity: diag.Error, Code: diag.DatabaseFiles, Node: d.Node,
				Summary: fmt.Sprintf("%q is a file of a SQLite database", done.Database),
				Detail:  "Nothing was changed.", Remedy: whole,
			}
		}
		return err
	}
	if d.Kind != state.DataVolume {
		err = restore(reach.DataLocation{Path: d.Path})
		return out, err
	}
	v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume)
	if err == nil && v.Looked == state.Absent {
		err = diag.Diagnostic{
			Severity: diag.Error, Code: diag.FilesUnfit, Node: d.Node,
			Summary: "There is no volume " + d.Volume, Remedy: whole,
		}
	}
	if err == nil {
		err = e.Reach.WithMountedVolume(ctx, d.Node, v, restore)
	}
	return out, err
}

// singleFilesRestoreIDSuffix is appended to the ID of a restore of individual files, so that the host's record of it does not
// count as a restore of the whole source.
const singleFilesRestoreIDSuffix = ".single-files"

// mergeTraefikMiddlewares returns a tar archive with the host's Traefik middlewares file, extended by the backed-up
// middlewares that the given route files need and that the host's file lacks. It returns nil if there is nothing to
// add. The function writeOld must write a tar archive with the backup's version of the file.
func mergeTraefikMiddlewares(
	ctx context.Context, h host.Machine, routes []string, writeOld func(io.Writer) error,
) ([]byte, error) {
	files := h.ReadFiles(ctx, slices.Concat(routes, []string{panels.DokployMiddlewaresPath}))
	current, hasAnswered := files[panels.DokployMiddlewaresPath]
	if isTruncated := len(current) >= 1<<20; !hasAnswered || isTruncated {
		return nil, errors.New(panels.DokployMiddlewaresPath + " could not be read")
	}
	var names []string
	for _, route := range routes {
		names = append(names, traefik.MissingMiddlewares(files[route], current)...)
	}
	if len(names) == 0 {
		return nil, nil
	}
	var old, merged bytes.Buffer
	if err := writeOld(&old); errors.As(err, new(*archive.MissingPathsError)) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for in, out := tar.NewReader(&old), tar.NewWriter(&merged); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			err = out.Close()
			return merged.Bytes(), err
		} else if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(in)
		if err == nil && header.Typeflag == tar.TypeReg {
			if content, err = traefik.MergeMiddlewares(current, content, names); bytes.Equal(content, current) {
				return nil, err
			}
		}
		header.Size = int64(len(content))
		if err = errors.Join(err, out.WriteHeader(header)); err == nil {
			_, err = out.Write(content)
		}
		if err != nil {
			return nil, err
		}
	}
}
