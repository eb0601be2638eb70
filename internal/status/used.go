package status

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Applications is how the volumes, files and images that services and containers use are backed up.
type Applications struct {
	// Unprotected are the sources that no backup block takes.
	Unprotected []plan.UnprotectedSource `json:"unprotected,omitempty"`
	// Pending are the sources that a block takes, and that no backup holds yet.
	Pending []plan.UnprotectedSource `json:"pending,omitempty"`
	// NotChecked are the nodes of which it is not known what they keep.
	NotChecked []string `json:"not_checked,omitempty"`
}

// Used returns what the applications use and no backup holds. It is nil unless the swarm answers and
// a host was asked what it keeps.
func Used(cfg *schema.Config, st *state.State, now time.Time) *Applications {
	c := cluster.Join(cfg, st)
	return used(c, c.Needs(now, nil))
}

func used(c *cluster.Cluster, needs []*cluster.Need) *Applications {
	wasAsked := slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !wasAsked || !c.Usable() {
		return nil
	}
	a := &Applications{NotChecked: c.Inventory().Unchecked}
	for _, p := range c.Protections(needs) {
		source := plan.UnprotectedSource{Source: p.ID(), Node: p.Node, Bytes: p.Bytes, Services: p.Services, Containers: p.Containers}
		switch {
		case p.IsUnprotected():
			a.Unprotected = append(a.Unprotected, source)
		case p.Block != "" && p.Newest == nil:
			a.Pending = append(a.Pending, source)
		}
	}
	return a
}

// SizeOf returns the sum of the sizes that are known.
func SizeOf(list []plan.UnprotectedSource) (bytes int64) {
	for _, s := range list {
		bytes += s.Bytes
	}
	return bytes
}
