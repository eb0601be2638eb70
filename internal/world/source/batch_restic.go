package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// readFiles runs one restic process that reads all trees and spooled streams. An unreadable file fails only its own
// source, and a file that has vanished fails none.
func (b *batch) readFiles(ctx context.Context) error {
	waiting := lists.Filter(b.good(), func(it *item) bool { return it.folder.Snapshot == "" })
	if len(waiting) == 0 {
		return nil
	}
	b.expect(waiting)
	laidOut, err := b.helper.call(ctx, request{LayOut: folders(waiting)})
	if err != nil {
		return err
	}
	for _, it := range waiting {
		it.walOwners = laidOut.WithoutWAL[it.folder.Name]
	}
	parent := b.earlier.Parent(lists.Map(waiting, func(it *item) state.BackupData { return it.req.Source }))
	// An open PostgreSQL backup can't build on the snapshot of an interrupted run, because that snapshot does not mark
	// the files that changed during the run.
	if len(b.openBackups()) == 0 {
		parent = cmp.Or(parent, b.in.Parent)
	}
	snapshot, unread, err := b.runRestic(ctx, parent)
	if err != nil {
		// restic fails if a source's parent directory is removed. Find such sources, and retry without them.
		if trees := b.trees(); ctx.Err() == nil {
			(&moment{batch: b, items: trees}).step(ctx, settleRequest{})
			if len(b.trees()) < len(trees) {
				return b.readFiles(ctx)
			}
		}
		return err
	}
	for _, it := range waiting {
		it.folder.Snapshot = snapshot
	}
	if len(unread) == 0 {
		return nil
	}
	paths := lists.Map(unread, func(u restic.Unread) string { return u.Path })
	located, err := b.helper.call(ctx, request{Locate: paths})
	for i, at := range located.Located {
		switch n := slices.Index(folders(waiting), at.Folder); {
		case n < 0:
			return fmt.Errorf("%s: restic can't read %s: %s", b.node, unread[i].Path, unread[i].Cause)
		case at.IsOfOpenBackup:
			waiting[n].noteUnreadData(at, unread[i].HasVanished(), unread[i].Cause)
		case waiting[n].isTree && wasRemovedDuringRead(unread[i], at):
			waiting[n].vanished = at.Path
		case waiting[n].err == nil:
			waiting[n].err = waiting[n].failed(unreadError(at.Path, unread[i].Cause))
		}
	}
	return err
}

// wasRemovedDuringRead reports whether restic missed a file because the file vanished. If restic gives no cause, any
// change to the file counts as such.
func wasRemovedDuringRead(unread restic.Unread, at located) bool {
	if unread.HasVanished() {
		return true
	}
	return unread.Cause == "" && at.HasChanged
}

// readCopies runs restic on the copies of the changed files and on the WAL of open PostgreSQL backups, and returns the
// ID of the snapshot.
func (b *batch) readCopies(ctx context.Context) (string, error) {
	snapshot, unread, err := b.runRestic(ctx, "")
	for _, u := range unread {
		if it := b.ownerOfWAL(u.Path); it != nil {
			it.failBackupAPI(unreadError(path.Base(u.Path), u.Cause))
		} else if err == nil {
			err = fmt.Errorf("%s: %w", b.node, unreadError(u.Path, u.Cause))
		}
	}
	return snapshot, err
}

// runRestic runs the host's restic on the paths that the helper has prepared. It returns the ID of the snapshot, and
// the files that restic could not read.
func (b *batch) runRestic(ctx context.Context, parent string) (snapshot string, unread []restic.Unread, err error) {
	report := restic.Report{Progress: b.counter()}
	snapshot, err = b.serve(ctx, parent, func(ctx context.Context, link host.ResticLink) error {
		backup := host.ResticBackup{MachineID: b.machineID, From: b.helper.dir, Parent: parent, Lines: report.Line}
		isIncomplete, err := b.host.BackUp(ctx, backup, link)
		switch {
		case report.Failure != "":
			return errors.New(report.Failure)
		case isIncomplete && len(report.Unread) == 0:
			return errors.New("restic has not read all files, and does not say why")
		}
		return err
	})
	return snapshot, report.Unread, err
}

// serve serves the repository to the restic process that run starts, and returns the ID of the one snapshot that the
// process may add.
func (b *batch) serve(ctx context.Context, parent string, run func(context.Context, host.ResticLink) error) (string, error) {
	b.oneRun.Lock()
	defer b.oneRun.Unlock()
	s, err := b.in.Serve(ctx, parent, func(ctx context.Context, password string, conn io.ReadWriter) error {
		link := host.ResticLink{Password: password, Conn: conn}
		if b.in.IsOneOfMany {
			link.Connections = restic.PacksPerHost
		}
		return run(ctx, link)
	})
	b.added += s.Added
	return s.ID, err
}
