package backup

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// unstoredImages returns the images that a regular backup of all applications leaves to their registries.
func (p *Planner) unstoredImages(n *cluster.Need) (list []state.UnstoredImage) {
	if !n.Block.TakesAllApplications() || len(n.Quick) > 0 {
		return nil
	}
	for _, s := range p.Cluster.Sources.Inventory().ImagesLeftToRegistries(n.Block.Applications) {
		list = lists.AppendIfAbsent(list,
			state.UnstoredImage{ID: s.ImageID, Node: s.ReadFromNodeName, Reference: s.DigestReference})
	}
	return list
}
