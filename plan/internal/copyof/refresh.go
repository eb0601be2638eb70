package copyof

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
)

const deletionTimeout = time.Hour

// discardFormerData ends a restore with the deletion of the data that it and earlier ones have set aside, which may be
// less masked. It needs no approval unless it replaces data that the copy has not restored.
func (p planner) discardFormerData() {
	replacing := lists.Filter(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && s.Risk == document.Destructive
	})
	followsMovedLink := slices.ContainsFunc(p.Plan.Hazards, func(h document.Hazard) bool { return h.Code == diag.LinkMoved })
	replacesOtherData := followsMovedLink || lists.Count(replacing, p.replacesCopiedData) < len(replacing)
	p.Plan.Rollback.IsDisposable = !replacesOtherData && !p.replacesOtherContainer()
	for i, h := range p.Plan.Hazards {
		at := slices.IndexFunc(replacing, func(s document.Step) bool { return s.ID == h.Step })
		if h.Code == diag.DataReplaced && at >= 0 {
			d := replacing[at].DataRestore
			p.Plan.Hazards[i].Text = "The current data of " + d.Kind + "." + d.Name + " on " + h.Node + " is replaced, and then deleted."
			p.Plan.Hazards[i].Remedy = "A copy has no undo. If you need that data, save it first."
		}
	}
	for _, n := range p.Cluster.Membership.Nodes {
		p.addDeletionStep(n, lists.Filter(replacing, func(s document.Step) bool { return s.Node == n.Declared.Name }))
	}
}

// addDeletionStep deletes what some steps set aside on a node, and what the copy's earlier restores have left there.
func (p planner) addDeletionStep(n *cluster.Node, replacing []document.Step) {
	var former document.FormerData
	var sources, parts []string
	for _, s := range replacing {
		former.Restores = append(former.Restores, s.DataRestore.IDOnHost())
		sources = append(sources, s.DataRestore.Kind+"."+s.DataRestore.Name)
	}
	for _, a := range n.Host.SetAsides {
		if a.IsReplacedDataOf(p.Plan.Cluster) {
			former.Paths = append(former.Paths, a.Path)
		}
	}
	if len(sources) > 0 {
		parts = append(parts, "Deletes the data that this plan replaces in "+words.List(sources)+".")
	}
	if len(former.Paths) > 0 {
		parts = append(parts, "Deletes what earlier restores have set aside: "+words.List(former.Paths)+".")
	}
	if text := strings.Join(parts, " "); text != "" {
		p.AddNodeStep(n, document.Step{Kind: document.DeleteFormer, Risk: document.Deletes, Former: former,
			Reason: text, Notice: text, TimeoutSeconds: draft.Seconds(deletionTimeout)})
	}
}

// replacesCopiedData reports whether a step's place was filled by this copy, or is a volume of one of its services.
func (p planner) replacesCopiedData(s document.Step) bool {
	d, host := s.DataRestore, p.Cluster.Membership.Node(s.Node).Host
	wasRestored := slices.ContainsFunc(host.DataRestores, func(r state.HostRestore) bool {
		return r.Cluster == p.Plan.Cluster && strings.HasSuffix(r.ID, "."+state.SourceKeyOnHost(d.Kind+"."+d.Name))
	})
	isVolume := func(m state.DataMount) bool {
		return m.Type == state.MountVolume && m.Source == d.Volume && m.Device == ""
	}
	return wasRestored || slices.ContainsFunc(p.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
		_, wasCopied := p.Cluster.Observed.Swarm.Record.Applied.CopiedWith[applicationOf(a)]
		return (wasCopied || a.CopiedWith != "") && slices.ContainsFunc(a.Mounts, isVolume)
	})
}

// replacesOtherContainer reports whether the plan replaces a standalone container of an application that the copy has
// never restored.
func (p planner) replacesOtherContainer() bool {
	copied := p.Cluster.Observed.Swarm.Record.Applied.CopiedWith
	return slices.ContainsFunc(copiedContainers(p.Cluster.Observed), func(c state.BackupContainer) bool {
		return p.restoresContainer(c) && copied[c.Application] == ""
	})
}
