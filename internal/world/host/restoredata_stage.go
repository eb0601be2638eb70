package host

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/helper/staging"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// SnapshotTree gives the helper process access to a snapshot's individual files, so that it restores only those that the host
// lacks.
type SnapshotTree struct {
	Source staging.Source
	// ForbidsHardLinks makes the helper copy unchanged files instead of hard-linking them. The former data that is set aside then
	// stays complete, but takes more disk space.
	ForbidsHardLinks bool
	Progress         func(bytes int64)
}

// prepareFileByFileRestore reports whether the helper process can build the restore's directory file by file. It uploads
// the helper binary if necessary.
func (h *Host) prepareFileByFileRestore(ctx context.Context, r DataRestore) bool {
	if r.Snapshot == nil || r.Snapshot.Tree == nil {
		return false
	}
	if r.File {
		return false
	}
	_, err := h.EnsureHelper(ctx)
	return err == nil
}

// stageSnapshotFileByFile runs the helper process to make the staging directory of a restore attempt match the snapshot.
func (h *Host) stageSnapshotFileByFile(ctx context.Context, r DataRestore, attempt string) error {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return err
	}
	tree := r.Snapshot.Tree
	command := h.restoreCommand(r, "build", attempt, helper, boolDigit(!tree.ForbidsHardLinks), boolDigit(r.OnlyStage))
	_, err = h.runStagingBuild(ctx, command, r.stagingRequest(), tree)
	return err
}

func (r DataRestore) stagingRequest() staging.Request {
	return staging.Request{
		Folder: r.Snapshot.TopLevelDataFolder, Version: r.Snapshot.ID + "/" + r.Snapshot.TopLevelDataFolder,
		Copies: r.Snapshot.Tree.ForbidsHardLinks, IsLast: !r.OnlyStage,
	}
}

// runStagingBuild runs the command c, which starts the helper process, and has the helper build tree as q requests. The
// request follows any input that c already has. runStagingBuild returns how many files and bytes were written.
func (h *Host) runStagingBuild(
	ctx context.Context, c ssh.Command, q staging.Request, tree *SnapshotTree,
) (staging.TransferStats, error) {
	stdin, requests := io.Pipe()
	answers, stdout := io.Pipe()
	c.Stdin = io.MultiReader(cmp.Or(c.Stdin, io.MultiReader()), stdin)
	c.Stdout = stdout
	ended := make(chan error, 1)
	go func() {
		ended <- h.refused(h.Run(ctx, c))
		_, _ = stdin.Close(), stdout.Close()
	}()
	transfer, err := staging.RequestAndServeBuild(ctx, q, tree.Source, answers, requests, tree.Progress)
	_ = requests.Close()
	switch failure := <-ended; {
	case err == nil || errors.Is(err, staging.ErrHelperExited):
		err = cmp.Or(failure, err)
	case errors.As(err, new(*staging.NoSpaceError)):
		err = h.Fail(ErrNoRoom, diag.NoRoom, err.Error(), h.freeSpaceAdvice(ctx))
	}
	return transfer, err
}

// fillStagingDirectory fills the empty staging directory of a restore attempt. It unpacks the snapshot or archive as a
// whole, which is faster than building it file by file. If unpacking fails, as restic does on a network share with
// attributes of its own, the helper process completes the directory.
func (h *Host) fillStagingDirectory(
	ctx context.Context, r DataRestore, attempt string, open func(context.Context) (io.ReadCloser, error),
) error {
	err := h.unpackData(ctx, r, attempt, open)
	if !errors.Is(err, ErrUnpack) || !h.prepareFileByFileRestore(ctx, r) {
		return err
	}
	return h.stageSnapshotFileByFile(ctx, r, attempt)
}

// boolDigit returns "1" for true and "0" for false, as the shell scripts expect.
func boolDigit(is bool) string {
	if is {
		return "1"
	}
	return "0"
}
