package status

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// rootCause identifies a problem whose remedy also ends other findings. At most one field is set.
type rootCause struct {
	unavailableNodeName string // a declared node whose host can't be reached, or has yet to join the swarm
	dueBackupBlock      string // a backup block whose next backup is due, and can be made
	addresses           bool   // nodes answer at each other's addresses
	excludedData        bool   // workloads wait for data that was excluded from a restore
}

// rootCauseOfFlaw returns what a flaw is a consequence of, or the zero value if the flaw needs its own remedy.
func (j *judge) rootCauseOfFlaw(f verdict.Flaw) rootCause {
	if isUnread := f.Kind == verdict.Missing || f.Kind == verdict.UncheckedNode; isUnread && j.hasExchangedAddress(f.Node) {
		return rootCause{addresses: true}
	}
	if f.Code == diag.ExcludedDataMissing {
		return rootCause{excludedData: true}
	}
	if f.IsOfUnreachableHost {
		return rootCause{unavailableNodeName: f.Node}
	}
	if f.Kind != verdict.Missing {
		return rootCause{}
	}
	if f.IsFixedByNextBackup() {
		return rootCause{dueBackupBlock: f.BackupBlockName}
	}
	hosts := lists.SortedUnique(lists.Map(f.Sources, j.restoreTargetNodeName))
	if len(hosts) == 1 {
		return rootCause{unavailableNodeName: hosts[0]}
	}
	return rootCause{}
}

func (j *judge) hasExchangedAddress(node string) bool {
	return j.cluster.Membership.Node(node).IsMisaddressed()
}

// restoreTargetNodeName returns the node on which a plain apply restores a source, or "" if it does not restore the source.
func (j *judge) restoreTargetNodeName(source string) string {
	return lists.Find(j.plan.Steps, func(s document.Step) bool {
		return s.RestoresData() && s.DataRestore.Kind+"."+s.DataRestore.Name == source
	}).Node
}

// rootCauseOfFailedRun returns why a schedule's last run failed, if that run stored a backup that lacks sources.
func (j *judge) rootCauseOfFailedRun(node, block string, newest *state.Backup, run *state.ScheduledRun) rootCause {
	began := run.EndedAt.Add(-run.Took - j.in.State.Host(node).ClockSkew - j.in.Thresholds.ClockSkew)
	if newest == nil || newest.ScheduledOn != node || newest.TakenAt.Before(began) {
		return rootCause{}
	}
	return j.rootCauseOfFlaw(lists.Find(j.flaws, func(f verdict.Flaw) bool {
		return f.Kind == verdict.Missing && f.BackupBlockName == block
	}))
}

// splitConsequences separates the findings whose root cause another finding describes.
func splitConsequences(all []Finding) (independent []Finding, consequences map[rootCause][]Finding) {
	isDescribed := map[rootCause]bool{}
	for _, f := range all {
		isDescribed[f.explains] = f.explains != rootCause{}
	}
	consequences = map[rootCause][]Finding{}
	for _, f := range all {
		if isDescribed[f.follows] {
			consequences[f.follows] = append(consequences[f.follows], f)
		} else {
			independent = append(independent, f)
		}
	}
	return independent, consequences
}

// withConsequences returns f with a line for each consequence. Their remedies are left out, since that of f ends them.
func (f Finding) withConsequences(consequences []Finding) Finding {
	var lines []string
	for _, group := range words.GroupBy(consequences, func(c Finding) string {
		if c.service != nil && c.service.Running == 0 {
			return "down " + c.Code
		}
		return c.Text
	}) {
		c := group[0]
		line := words.Sentence(c.Text)
		if len(group) > 1 && c.service != nil {
			line = words.List(lists.Map(group, func(c Finding) string { return c.service.Subject() })) + " are down."
		}
		if c.Code != "" {
			line += " [" + c.Code + "]"
		}
		lines = append(lines, "- "+line)
	}
	if len(lines) > 0 {
		f.Text = words.Sentence(f.Text) + " As a result:\n" + strings.Join(lines, "\n")
	}
	if slices.ContainsFunc(consequences, func(c Finding) bool { return c.Severity == NeedsHand }) {
		f.Severity = NeedsHand
	}
	return f
}
