package plan

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/restore"
)

// beginRestores sets up the planners of the applications' part.
func (p *planner) beginRestores() {
	in := p.in
	p.restores = restore.NewPlanner(restore.Input{Now: in.Now, Zone: in.Zone, Restore: in.Restore, Onto: in.Onto, Only: in.Only, Exclude: in.Exclude, Files: in.Files,
		SkipBackup: in.SkipBackup, NoLock: in.NoLock, Prune: in.Prune, HasTargets: p.partial(), CannotDecrypt: in.Here.CannotDecrypt}, p.cluster, p.plan, swarmPlanner{p})
	resolved := p.restores.Resolved()
	p.in.Restore, p.in.Only, p.in.Exclude, p.data = resolved.Restore, resolved.Only, resolved.Exclude, p.restores.Data()
}

// wantsPart reports whether a part of a backup is to be restored.
func (p *planner) wantsPart(part string) bool { return p.in.wantsPart(part) }

func (in Input) wantsPart(part string) bool {
	return data.Request{Only: in.Only, Exclude: in.Exclude}.Wants(part)
}

// swarmPlanner implements restore.Swarm.
type swarmPlanner struct{ p *planner }

func (s swarmPlanner) Add(n *cluster.Node, step Step) int { return s.p.add(n, step) }
func (s swarmPlanner) IsBusy() bool                       { return len(s.p.busy) > 0 }
func (s swarmPlanner) LeavesToRun(goal cluster.Goal) bool { return s.p.upToRun(goal) }
func (s swarmPlanner) EmptyHosts() []*cluster.Node        { return s.p.emptyHosts() }
func (s swarmPlanner) CanJoin(n *cluster.Node) bool       { return unjoinable(s.p.cluster, n) == nil }

func (s swarmPlanner) HelperLack(goal cluster.Goal, n *cluster.Node) *Unmet {
	if !s.p.isKnownToLackHelper(n) {
		return nil
	}
	return new(s.p.helperUnmet(goal, n))
}
