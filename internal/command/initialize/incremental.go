package initialize

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// enableIncrementalIfResticRuns enables incremental storage for a backup block if restic can run on this machine and on every
// host that answered. Otherwise it adds a comment that explains what is missing.
func (m *maker) enableIncrementalIfResticRuns(b *schema.Backup) {
	block := "backup " + b.Name
	if lack := m.findResticProblem(); lack.Exists() {
		m.out.ResticLack = lack
		m.comment(block, "Each backup is a full copy, because "+lack.Reason+".\n"+lack.Remedy+
			"\nThen add this line to the block, to store only what has changed:\n  incremental = true")
		return
	}
	b.Incremental = true
	m.comment(block, "incremental stores only what has changed, with restic. Containers whose files change\n"+
		"during a backup are paused briefly. To never pause them: applications { consistency = \"live\" }")
}

// findResticProblem returns the first reason why restic can't run on an observed host or on this machine, if there is
// one.
func (m *maker) findResticProblem() state.ResticLack {
	for _, name := range slices.Sorted(maps.Keys(m.out.IDs)) {
		h := m.in.Hosts[m.out.IDs[name]]
		h.Name = name
		if lack := m.in.Restic.LackOn(&h); h.Looked == state.Present && lack.Exists() {
			return lack
		}
	}
	return m.in.Restic.LackHere()
}
