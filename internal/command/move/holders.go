package move

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// releaseHolders removes the holders from some nodes once one side has the applications for good. The stages of a move
// leave them, because a return needs the volumes of the old side. The side's other nodes lose only the holders of
// restores, since a stage also loads images onto nodes that do not move.
func (c *cutOver) releaseHolders(ctx context.Context, side *clusterView, nodes []string) {
	st, err := side.observe(ctx)
	if err != nil {
		side.Warn("The requeen-holder-* containers stay until the next run", err)
		return
	}
	var swarm state.Swarm
	if st.Swarm != nil {
		swarm.Services, swarm.Applications, swarm.Restores = st.Swarm.Services, st.Swarm.Applications, st.Swarm.Restores
	}
	scaler := effects.New(side.Effects()).Scaling
	for _, h := range st.Hosts {
		if !answers(st, h.Name) {
			continue
		}
		isUnneeded := func(o state.Holder) bool {
			return (slices.Contains(nodes, h.Name) || o.Restore != "") && !swarm.KeepsStopped(o)
		}
		owners, err := scaler.ListHolders(ctx, h.Name)
		if owners = lists.Filter(owners, isUnneeded); len(owners) > 0 {
			err = scaler.ReleaseHolders(ctx, h.Name, owners)
		}
		if err != nil {
			side.Warn("The requeen-holder-* containers stay on "+h.Name+" until the next run", err)
		}
	}
}
