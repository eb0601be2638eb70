package restoring

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// WasInNoSwarm reports whether a node's host was in no swarm when a plan was made.
func WasInNoSwarm(p *document.Plan, node string) bool {
	return slices.ContainsFunc(p.Fingerprint.Hosts, func(h document.HostPrint) bool { return h.Name == node && h.NodeID == "" })
}

// JoinsAsWorker reports whether a plan's recovery joins a node as a worker.
func JoinsAsWorker(p *document.Plan, node string) bool {
	return slices.ContainsFunc(p.Steps, func(s document.Step) bool {
		return s.Kind == document.Join && s.OfRecovery() && s.Node == node && s.Join.Role == state.RoleWorker
	})
}
