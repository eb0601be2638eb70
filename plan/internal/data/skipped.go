package data

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// WarnOfSkippedLogsAndCaches adds a hazard for each lost source that r leaves out because it looks like a log or a
// cache. That guess can be wrong for a data store that requeen does not recognise.
func (p *Planner) WarnOfSkippedLogsAndCaches(r Restore, isLost func(state.BackupData) bool) {
	b := r.From.Backup
	for _, held := range b.Data {
		isGuessed := p.Cluster.Durability.Of(held.ID()) == state.LogOrCache && p.Cluster.Durability.IsDisposableInBackup(held)
		hasOwnFiles := !held.Missing && !held.Empty() && !held.Shared
		if !isGuessed || !hasOwnFiles {
			continue
		}
		if !p.FlagsSelectPart(held.ID()) || p.PlanRestoresSource(r, held) || !isLost(held) {
			continue
		}
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text: fmt.Sprintf("%s from %s looks like a log or a cache, so it is not restored.", held.ID(), held.Node),
			Remedy: "If its files matter, add it to durable in the cluster block, and plan again. " +
				"To restore it afterwards: " + cmdline.PlanRestore(cmp.Or(held.Earlier, b.ID), held.ID()).String()})
	}
}

// HasLostHost reports whether the host from which a source was backed up is no longer declared, is unreachable, or has
// been reinstalled.
func (p *Planner) HasLostHost(held state.BackupData) bool {
	n := p.Cluster.Membership.Node(held.Node)
	return n == nil || n.Host.Looked != state.Present || held.Machine != state.MachineMark(n.Host.MachineID)
}
