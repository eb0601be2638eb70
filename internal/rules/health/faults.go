package health

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// dataFaults returns the faults of a debt that no new task ends.
func dataFaults(d state.Debt) []state.Fault { return lists.Filter(d.AllFaults(), state.Fault.IsOfData) }

// hasTaskFault reports whether a debt has a fault that ends when its tasks are replaced.
func hasTaskFault(d state.Debt) bool { return len(dataFaults(d)) < len(d.AllFaults()) }

// withoutFaultsOf removes the faults that a restore of some sources ends. Any other debt stays as it was stored.
func withoutFaultsOf(d state.Debt, restored []string) state.Debt {
	isRestored := func(id string) bool { return slices.Contains(restored, id) }
	left := lists.Filter(d.AllFaults(), func(f state.Fault) bool { return !slices.ContainsFunc(f.Sources, isRestored) })
	if len(left) == len(d.AllFaults()) {
		return d
	}
	return d.WithFaults(left...)
}

// withEarlierFaults adds the faults of old to next. A fault that is found again replaces its earlier entry.
func withEarlierFaults(old, next state.Debt) state.Debt {
	faults, runs := slices.Clone(old.AllFaults()), old.FaultRuns
	for _, f := range next.AllFaults() {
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

// isSameFault reports whether two faults are about the same thing. Without a source, only an exact duplicate is.
func isSameFault(a, b state.Fault) bool {
	hasSameSubject := a.Kind == b.Kind && a.Node == b.Node && a.Target == b.Target && slices.Equal(a.Sources, b.Sources)
	return hasSameSubject && (len(a.Sources) > 0 || a.Text == b.Text)
}
