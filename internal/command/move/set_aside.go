package move

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan/document"
)

// renameDataOnOldNodes renames the copies of the data on the old nodes that the approved plan lists. A failure is only a
// warning, because it loses nothing, whereas a cut-over that stays open blocks all backups.
func (c *cutOverRun) renameDataOnOldNodes(ctx context.Context, m *state.Move, moved *cluster.Cluster) error {
	if len(c.approvedPlan.Move.SetAside) == 0 {
		return nil
	}
	c.beginStep(document.SetAside)
	restores := effects.New(c.viewDuringMove.EffectsOptions()).Restores
	token := max(locking.HighestRunTokenOnHosts(moved.Observed), 1)
	for _, planned := range c.approvedPlan.Move.SetAside {
		old := state.MovedCopy(planned)
		if why := moved.Moves.ReasonToKeepOldCopy(m, old); why != "" {
			c.printNote(fmt.Sprintf("%s is left in place, because %s", old, why))
			continue
		}
		at := ports.Shape{Cluster: moved.Declared.Cluster.Name, Node: old.Node, Token: token,
			Host: moved.Membership.Node(old.Node).Host}
		paths, err := restores.SetAside(ctx, at, layout.NewBackupID(c.viewDuringMove.Now().UTC(), rand.Reader), old.Source)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			c.viewDuringMove.Warn(fmt.Sprintf("The old copy of %s could not be set aside", old), err)
		case len(paths) > 0:
			c.printNote(fmt.Sprintf("%s is set aside (%s): %s", old, diag.OldCopySetAside, words.List(paths)))
		}
	}
	return nil
}
