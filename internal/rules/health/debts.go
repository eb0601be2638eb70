package health

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Merge adds new debts to a record, which may be nil. A later run lowers nothing that an earlier one still owes, but a
// restore decides anew how many replicas there are, and where the data are.
func Merge(record *state.Owed, more state.Owed) state.Owed {
	record = cmp.Or(record, &state.Owed{})
	all := state.Owed{Debts: slices.Clone(record.Debts), GivenUp: lists.Set(slices.Concat(record.GivenUp, more.GivenUp))}
	all.Reverted = slices.Clone(record.Reverted)
	for _, next := range more.Reverted {
		isEarlier := func(old state.RevertedPart) bool { return old.ID == next.ID }
		all.Reverted = append(slices.DeleteFunc(all.Reverted, isEarlier), next)
	}
	for i, d := range all.Debts {
		all.Debts[i].Fault = withoutFaultsOf(d.Fault, more.Restored)
	}
	for _, next := range more.Debts {
		old := lists.Pointer(all.Debts, func(d *state.Debt) bool { return d.Name == next.Name && d.Node == next.Node })
		switch {
		case old == nil:
			all.Debts = append(all.Debts, next)
		case next.Action == state.DebtRestored && next.Run != "" && next.Run != old.Run:
			*old = joined(dataFaultOf(*old), next)
		default:
			*old = joined(*old, next)
		}
	}
	slices.SortFunc(all.Debts, func(a, b state.Debt) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return all
}

// dataFaultOf returns a debt that has only the faults in another one's data. No new restore ends those before it is done.
func dataFaultOf(d state.Debt) state.Debt {
	if !d.IsFaultOfData || d.Fault == "" {
		return state.Debt{}
	}
	return state.Debt{Fault: d.Fault, IsFaultOfData: true}
}

// withoutFaultsOf removes the faults that name one of some parts.
func withoutFaultsOf(faults string, parts []string) string {
	return strings.Join(lists.Filter(strings.Split(faults, state.FaultSeparator), func(fault string) bool {
		return !slices.ContainsFunc(namesIn(fault), func(name string) bool { return slices.Contains(parts, name) })
	}), state.FaultSeparator)
}

// namesIn returns the words of a fault that may name a part. A plain word, such as "backup", does so only after "volume".
func namesIn(fault string) (names []string) {
	previous := ""
	for _, word := range strings.FieldsFunc(fault, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,='"`, r) }) {
		name := strings.TrimRight(word, ".:")
		if strings.EqualFold(previous, state.DataVolume) || strings.TrimFunc(name, unicode.IsLetter) != "" {
			names = append(names, name)
		}
		previous = word
	}
	return names
}

// joined returns one debt for two of one workload.
func joined(old, next state.Debt) state.Debt {
	next.Run, next.Since = cmp.Or(next.Run, old.Run), cmp.Or(next.Since, old.Since)
	next.Replicas, next.AllPlaced, next.MayWait = max(next.Replicas, old.Replicas), next.AllPlaced || old.AllPlaced, next.MayWait || old.MayWait
	next.MustStay = next.MustStay || old.MustStay
	if len(next.Volumes) == 0 {
		next.Volumes = old.Volumes
	}
	if next.IsFaultOfData = next.IsFaultOfData || old.IsFaultOfData; strings.Contains(old.Fault, next.Fault) {
		next.Fault, next.FaultRuns = old.Fault, old.FaultRuns
	} else if !strings.Contains(next.Fault, old.Fault) {
		next.Fault = old.Fault + state.FaultSeparator + next.Fault
	}
	return next
}

// Settle returns a record without the debts that the findings show as kept. judged is what the findings were made with:
// whatever another run has added to the record since stays, and so do the debts of a run that is at work.
func Settle(record state.Owed, judged Expected, findings []Finding) state.Owed {
	isOpen := map[string]bool{}
	for _, f := range findings {
		isOpen[f.ID()] = f.Debt != nil
	}
	left := state.Owed{Reverted: record.Reverted, Debts: lists.Filter(record.Debts, func(d state.Debt) bool {
		wasJudged := slices.ContainsFunc(judged.Debts, func(o state.Debt) bool { return o.Name == d.Name && reflect.DeepEqual(o, d) })
		return !wasJudged || isOpen[d.ID()] || d.Run != "" && d.Run == judged.ActiveRun
	})}
	for i, d := range left.Debts {
		if d.Fault != "" && !d.IsFaultOfData && len(d.FaultRuns) == 0 {
			left.Debts[i].FaultRuns = lists.Find(findings, func(f Finding) bool { return f.ID() == d.ID() }).runs
		}
	}
	// Data stay given up only until their own services have started, and so have other homes.
	left.GivenUp = lists.Filter(record.GivenUp, func(given string) bool { return !slices.Contains(judged.GivenUp, given) || judged.ActiveRun != "" })
	for _, f := range lists.Filter(findings, isYetToStart) {
		left.GivenUp = append(left.GivenUp, lists.Filter(judged.Data[f.Name], func(id string) bool { return state.NamedBy(record.GivenUp, id) })...)
	}
	left.GivenUp = lists.Set(left.GivenUp)
	return left
}

func isYetToStart(f Finding) bool { return f.Debt != nil && f.Running == 0 && f.State != Waits }
