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

// Tree is the files of a snapshot, from which the helper can restore only those that the host lacks.
type Tree struct {
	Source staging.Source
	// Copies keeps the data that are set aside whole, at the cost of their room.
	Copies   bool
	Progress func(bytes int64)
}

// canBuildTree reports whether the helper can build the restore's data.
func (h *Host) canBuildTree(ctx context.Context, r DataRestore) bool {
	if r.Snapshot == nil || r.Snapshot.Tree == nil || r.File {
		return false
	}
	_, err := h.EnsureHelper(ctx)
	return err == nil
}

// buildTree brings the data of an attempt to the state of the snapshot.
func (h *Host) buildTree(ctx context.Context, r DataRestore, attempt string) error {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return err
	}
	tree := r.Snapshot.Tree
	q := staging.Request{Folder: r.Snapshot.Folder, Version: r.Snapshot.ID + "/" + r.Snapshot.Folder, Copies: tree.Copies, IsLast: !r.OnlyStage}
	_, err = h.runBuild(ctx, h.restoreCommand(r, "build", attempt, helper, digit(!tree.Copies), digit(r.OnlyStage)), q, tree)
	return err
}

// runBuild has the helper that a command starts carry out a request, after the command's own input.
func (h *Host) runBuild(ctx context.Context, c ssh.Command, q staging.Request, tree *Tree) (staging.Transfer, error) {
	stdin, requests := io.Pipe()
	answers, stdout := io.Pipe()
	c.Stdin, c.Stdout = io.MultiReader(cmp.Or(c.Stdin, io.MultiReader()), stdin), stdout
	ended := make(chan error, 1)
	go func() {
		ended <- h.refused(h.Run(ctx, c))
		_, _ = stdin.Close(), stdout.Close()
	}()
	transfer, err := staging.Build(ctx, q, tree.Source, answers, requests, tree.Progress)
	_ = requests.Close()
	switch failure := <-ended; {
	case err == nil || errors.Is(err, staging.ErrEnded):
		err = cmp.Or(failure, err)
	case errors.As(err, new(*staging.NoRoomError)):
		err = h.Fail(ErrNoRoom, diag.NoRoom, err.Error(), h.roomRemedy(ctx))
	}
	return transfer, err
}

// fetchData fills the directory of an attempt. restic is the quicker for an empty one. Where it fails, as it does on
// a share that has attributes of its own, the helper completes its work.
func (h *Host) fetchData(ctx context.Context, r DataRestore, attempt string, open func(context.Context) (io.ReadCloser, error)) error {
	err := h.unpackData(ctx, r, attempt, open)
	if !errors.Is(err, ErrUnpack) || !h.canBuildTree(ctx, r) {
		return err
	}
	return h.buildTree(ctx, r, attempt)
}

func digit(is bool) string {
	if is {
		return "1"
	}
	return "0"
}
