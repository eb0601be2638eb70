package host

import (
	"context"
	"fmt"
	"path"
	"strconv"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// MakeLinks creates the symbolic links that are missing, in the given order. It stops at the first link whose path is
// taken by something else.
func (h *Host) MakeLinks(ctx context.Context, g Guard, links []state.Link) error {
	if len(links) == 0 {
		return nil
	}
	return h.createLinksAndDirectory(ctx, g, state.ExcludedPath{Links: links})
}

// MakeDirectory creates the directory e.Path with its owner and mode, and the symbolic links that lead to it. It leaves
// an existing directory unchanged.
func (h *Host) MakeDirectory(ctx context.Context, g Guard, e state.ExcludedPath) error {
	if !path.IsAbs(e.Path) {
		return fmt.Errorf("host: %q is not an absolute path", e.Path)
	}
	return h.createLinksAndDirectory(ctx, g, e)
}

func (h *Host) createLinksAndDirectory(ctx context.Context, g Guard, e state.ExcludedPath) error {
	if err := g.validate(); err != nil {
		return err
	}
	args := []string{h.pool.stateDir(), g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID, e.Path, e.Owner, e.Mode}
	for _, l := range e.Links {
		if !path.IsAbs(l.Path) {
			return fmt.Errorf("host: the link %q has no absolute path", l.Path)
		}
		args = append(args, l.Path, l.Target)
	}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.CreateLinksAndDirectory, Args: args, Root: true}))
}
