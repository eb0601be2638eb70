package health

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// faultsConcerningData returns the faults of a pending check that concern data, and that replacing the tasks therefore does not
// fix.
func faultsConcerningData(d state.Debt) []state.Fault {
	return lists.Filter(d.Faults, state.Fault.IsOfData)
}

// hasFaultFixedByNewTasks reports whether a pending check has a fault that replacing the tasks would fix.
func hasFaultFixedByNewTasks(d state.Debt) bool {
	return len(faultsConcerningData(d)) < len(d.Faults)
}

// withoutFaultsOfRestoredSources returns a pending check without the faults that concern any of the restored sources. A check
// without such faults is returned exactly as it was stored.
func withoutFaultsOfRestoredSources(d state.Debt, restored []string) state.Debt {
	isRestored := func(id string) bool { return slices.Contains(restored, id) }
	left := lists.Filter(d.Faults, func(f state.Fault) bool { return !slices.ContainsFunc(f.Sources, isRestored) })
	if len(left) == len(d.Faults) {
		return d
	}
	return d.WithFaults(left...)
}

// withEarlierFaults returns the pending check next with the faults of old added. A fault that occurs in both keeps only
// its newer entry.
func withEarlierFaults(old, next state.Debt) state.Debt {
	faults, runs := slices.Clone(old.Faults), old.FaultRuns
	for _, f := range next.Faults {
		if at := slices.IndexFunc(faults, func(o state.Fault) bool { return isSameFault(o, f) }); at >= 0 {
			faults[at] = f
			continue
		}
		faults = append(faults, f)
		if !f.IsOfData() {
			runs = next.FaultRuns
		}
	}
	next.FaultRuns = runs
	return next.WithFaults(faults...)
}

// isSameFault reports whether two faults describe the same problem. Faults without a source must also have the same
// text.
func isSameFault(a, b state.Fault) bool {
	if a.Kind != b.Kind || a.Node != b.Node || a.Target != b.Target {
		return false
	}
	return slices.Equal(a.Sources, b.Sources) && (len(a.Sources) > 0 || a.Text == b.Text)
}
