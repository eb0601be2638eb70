package copyof

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// planner completes the plan of a copy.
type planner struct {
	*draft.Draft
	copyOf *schema.CopyOf
}

// Complete adds the scripts and warnings to a copy's plan of any kind, once it has all its steps. If it returns a
// refusal, none of those steps may run.
func Complete(d *draft.Draft) *cluster.Unmet {
	p := planner{d, d.In.Config.Cluster.CopyOf}
	if p.Plan.Recovery != nil && p.Plan.Recovery.Rung == document.RungRestore {
		return p.refuse("Empty the copy's hosts, and then run: requeen apply",
			"The copy's swarm is lost, and the backups hold only the swarm of %s", p.copyOf.Cluster)
	}
	if p.Plan.Creates() {
		p.AddHazard(diag.CopyFollows, 0, "", "A second plan restores the applications of %s", p.copyOf.Cluster)
	}
	p.warnOfDeselectedServices()
	if u := cmp.Or(p.addScripts(), p.checkPlacesAreLocal()); u != nil || p.Plan.Rollback == nil {
		return u
	}
	parts := lists.Find(p.Cluster.Observed.Parts, func(o state.Parts) bool { return o.Backup == p.Plan.Rollback.Backup })
	if u := cmp.Or(p.checkSourcesAreOwn(parts), p.checkMountsAreLocal(parts), p.checkScriptNames(parts),
		p.checkNoScriptIsSkipped(parts), p.checkReplacements(parts), p.checkAllNodesAreSealed(),
		p.checkNothingBypassesSeal(parts), p.checkNoReplicaFollowsOutside(parts)); u != nil {
		return u
	}
	p.discardFormerData()
	p.warnOfWhatIsReceived(parts)
	p.rewordDependencies()
	return nil
}

// Summary returns the one-line summary of a plan that restores a copy's applications.
func Summary(cfg *schema.Config, r *document.Rollback) string {
	return fmt.Sprintf("copy %s from backup %s of %s", words.Some(r.Applications), r.Backup, cfg.HistoryName())
}

func (p planner) refuse(remedy, format string, args ...any) *cluster.Unmet {
	return refusal(p.In.Config, remedy, format, args...)
}

// checkReplacements refuses a replacement that would have no effect, since the original's value would stay in use.
func (p planner) checkReplacements(parts state.Parts) *cluster.Unmet {
	secrets, services := slices.Sorted(maps.Keys(p.copyOf.Secrets)), slices.Sorted(maps.Keys(p.copyOf.Environment))
	if u := cmp.Or(p.checkNames(parts, "secret", secrets), p.checkNames(parts, "service", services)); u != nil {
		return u
	}
	for _, name := range secrets {
		live := selection.FindObjectByPartName(parts.Live, "secret."+name)
		if live == nil || live.Fields["data"].SHA256 == "" {
			continue
		}
		command := "docker secret rm " + words.Argument(name)
		users := lists.Filter(parts.Live, func(s state.Spec) bool { return slices.Contains(s.Needs, live.Part()) })
		if len(users) > 0 {
			command = "docker service rm " + strings.Join(lists.Map(users, specName), " ") + " && " + command
		}
		return p.refuse("Remove it on the copy, and then apply again with "+cmdline.Flag("restore", cmdline.Latest)+": "+command,
			"The copy already has the secret %s with another value, and a secret can't be changed", name)
	}
	return nil
}

func specName(s state.Spec) string { return s.Name }

func (p planner) checkNames(parts state.Parts, kind string, names []string) *cluster.Unmet {
	known := lists.Map(lists.Filter(parts.Held, func(s state.Spec) bool { return s.Kind == kind }), specName)
	for _, name := range names {
		if !slices.Contains(known, name) {
			return p.refuse(words.DidYouMean(name, known, "Correct the name in the copy_of block, or remove the entry."),
				"The copy_of block names the %s %s, which backup %s does not hold", kind, name, parts.Backup)
		}
	}
	return nil
}

// warnOfWhatIsReceived names the original's secrets and unmasked databases that the copy gets.
func (p planner) warnOfWhatIsReceived(parts state.Parts) {
	var kept, replaced []string
	for _, s := range lists.Filter(parts.Held, p.restores) {
		for _, need := range append([]string{s.Part()}, s.Needs...) {
			name, isSecret := strings.CutPrefix(need, "secret.")
			if _, isReplaced := p.copyOf.Secrets[name]; isSecret && isReplaced {
				replaced = append(replaced, name)
			} else if isSecret {
				kept = append(kept, name)
			}
		}
	}
	text := "The copy gets the environment variables and configs of " + p.copyOf.Cluster
	if kept = lists.SortedUnique(kept); len(kept) > 0 {
		text += ", and its " + words.Plural(len(kept), "secret ", "secrets ") + words.List(kept)
	}
	text += ". Its containers may connect to " + egress.Describe(p.copyOf.AllowOutgoing) + "."
	variables, keptValues := p.describeVariables(parts)
	if replaced = append(lists.SortedUnique(replaced), variables...); len(replaced) > 0 {
		text += " Replaced: " + words.List(replaced) + "." + keptValues
	}
	if allowed := p.copyOf.AllowBypass; len(allowed) > 0 && p.copyOf.IsSealed() {
		text += " Allowed to bypass the seal: " + words.List(allowed) + "."
	}
	if unmasked := p.databasesWithoutScript(); len(unmasked) > 0 {
		text += " No script runs in " + words.List(unmasked) + "."
	}
	p.Plan.Hazards = append(p.Plan.Hazards,
		document.Hazard{Code: diag.CopyReachesOut, Text: text, Remedy: diag.Remedy(diag.CopyReachesOut)})
}

// describeVariables names the variables that the plan replaces, and returns sentences on who keeps their former values.
func (p planner) describeVariables(parts state.Parts) (replaced []string, keptValues string) {
	isRestored := func(id string) bool { return p.restoresWorkload(parts, id) }
	for _, v := range parts.Copied.Variables {
		if isRestored("service." + v.Service) {
			replaced = append(replaced, v.Name+" in "+v.Service)
		}
		if keepers := lists.Filter(v.KeptBy, isRestored); len(keepers) > 0 {
			keptValues += fmt.Sprintf(" The former value of %s in %s stays in %s.", v.Name, v.Service, words.List(keepers))
		}
	}
	return replaced, keptValues
}

// restores reports whether the plan's rollback includes an object of the backup.
func (p planner) restores(s state.Spec) bool {
	return slices.Contains(p.Plan.Rollback.Applications, selection.ApplicationNameOf(s)) &&
		!selection.IsObjectExcluded(p.In.Exclude, s)
}

// rewordDependencies keeps an application that the copy leaves out on purpose from counting as missing.
func (p planner) rewordDependencies() {
	for i, h := range p.Plan.Hazards {
		if h.Code == diag.DependencyStays && len(p.copyOf.Applications) > 0 {
			p.Plan.Hazards[i].Task = document.Task{}
			p.Plan.Hazards[i].Remedy = "If the copy needs it, name it in applications in the copy_of block, and leave out -only."
		}
	}
}

// warnOfDeselectedServices reports the copied services whose applications are no longer selected.
func (p planner) warnOfDeselectedServices() {
	if p.Cluster.Observed.Swarm == nil {
		return
	}
	var names []string
	for _, a := range p.Cluster.Observed.Swarm.Applications {
		if a.CopiedWith != "" && !isSelected(p.copyOf, applicationOf(a)) {
			names = append(names, a.Name)
		}
	}
	if len(names) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text:   "The copy still has " + words.Some(names) + ", which the copy_of block no longer selects.",
			Remedy: "To remove that, on the copy",
		}.AsTask(document.TaskRequired, "docker service rm "+strings.Join(names, " ")))
	}
}
