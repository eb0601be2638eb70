package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// restoreSteps are the steps of a plan that belong to a restore of data, by the ID of its
// first, which lets its services wait; nil where the step is none.
func restoreSteps(p *plan.Plan, first int) (list []plan.Step) {
	for _, s := range p.Steps {
		begins := s.ID == first && s.Kind == plan.Quiesce && s.RestoresData()
		if begins || len(list) > 0 && s.DataRestore != nil && s.DataRestore.ID == list[0].DataRestore.ID {
			list = append(list, s)
		}
	}
	return list
}

func restoreStepIDs(p *plan.Plan, first int) (ids []int) {
	return lists.Map(restoreSteps(p, first), func(s plan.Step) int { return s.ID })
}

// endRestores lets the services of a restore run again that the run does not bring to its
// end, where their data are as they were: a failure is no reason for an application to stay
// down. Where data were replaced or a place is empty they go on waiting, and the text says
// why and what to type.
func (r *runner) endRestores(ctx context.Context, effects bool) string {
	var texts []string
	for _, s := range r.plan.Steps {
		steps := restoreSteps(r.plan, s.ID)
		steps = slices.DeleteFunc(steps, func(s plan.Step) bool { return s.Kind == plan.AwaitServices })
		if len(steps) == 0 || !r.journal.Intended(s.ID) || r.journal.Done(steps[len(steps)-1].ID) {
			continue
		}
		who := strings.Join(slices.Concat(r.withheldBy(s), restore.StoppedContainers(r.plan, s.DataRestore.ID)), ", ")
		reasons := []string{errNoEffects.Error()}
		if again := runAgain(r.seen, s.DataRestore.ID); len(again) > 0 {
			texts = append(texts, "The restore is not at its end, and nothing of the data was changed since: requeen plan says what can be done.")
			continue
		} else if r.isHalfRolledBack() {
			texts = append(texts, "The rollback is not finished, so these stay stopped: "+who+". To finish it: requeen apply")
			continue
		} else if owed := r.owedContainers(steps); len(owed) > 0 && who == "" {
			texts = append(texts, "Still to come: "+words.Few(owed, 8)+". To continue: requeen apply")
			continue
		} else if len(r.failures().Stopped(s.DataRestore.ID)) > 0 {
			reasons = []string{"an application could not be restored"}
		} else if effects {
			reasons = r.unlikeBefore(ctx, steps)
		}
		if len(reasons) == 0 {
			err := r.giveUpRestore(ctx, steps)
			if err == nil {
				texts = append(texts, "Nothing of the data was changed. Running again as before: "+who+".")
				continue
			}
			reasons = []string{err.Error()}
		}
		sources := r.owedContainers(steps)
		for _, restored := range steps {
			if restored.Kind == plan.RestoreVolume {
				sources = append(sources, sourceOf(restored))
			}
		}
		texts = append(texts, fmt.Sprintf("Without tasks until the data are back: %s, for %s. requeen apply goes on with that. To let them run on what is there now: requeen plan -exclude=%s -out now.plan, then requeen apply now.plan.",
			who, strings.Join(reasons, "; "), strings.Join(sources, ",")))
	}
	return strings.Join(texts, " ")
}

// withheldBy are the services that a quiesce step keeps from starting, without those that
// the swarm is seen not to have.
func (r *runner) withheldBy(s plan.Step) []string {
	return slices.DeleteFunc(slices.Clone(s.DataRestore.Services), func(name string) bool {
		return r.seen.Swarm != nil && r.seen.Swarm.Services != nil && r.seen.Swarm.Service(name) == nil
	})
}

// sourceOf names what a restore-volume step restores, as -only does.
func sourceOf(s plan.Step) string { return restore.Source(s) }

// isRestored reports whether the host remembers that a step's restore has put the data in their place.
func (r *runner) isRestored(s plan.Step) bool {
	h := r.host(s.Node)
	was := h.Restore(s.DataRestore.ID, sourceOf(s))
	return was != nil && was.Phase == state.RestoreDone
}

// unlikeBefore says of which data of a restore it is not sure that they are as they were,
// and there: nil where it is of all of them.
func (r *runner) unlikeBefore(ctx context.Context, steps []plan.Step) (reasons []string) {
	if r.answered != nil && r.answered.Epoch == steps[0].DataRestore.ID {
		reasons = append(reasons, "the recovery has not brought all of them")
	}
	if half := r.halfBefore(steps); half != "" {
		reasons = append(reasons, half)
	}
	if owed := r.owedContainers(steps); len(owed) > 0 {
		reasons = append(reasons, "the restore has still to bring "+words.Few(owed, 8))
	}
	for _, s := range steps {
		if s.Kind != plan.RestoreVolume {
			continue
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		place, err := r.Recoverer.LookData(call, r.task(s).dataRestore())
		cancel()
		what := sourceOf(s) + " on " + s.Node
		switch {
		case r.isHalfFed(s):
			reasons = append(reasons, s.DataRestore.Dump.Service+" may hold a part of "+sourceOf(s))
		case err != nil && !r.journal.Intended(s.ID) && !s.DataRestore.Gone && r.plan.Opened(s.DataRestore.ID): // nothing of this restore has been there
		case err != nil:
			reasons = append(reasons, "whether "+what+" is as it was can't be seen ("+strings.TrimSuffix(oneText(err), ".")+")")
		case place.Replaced && s.DataRestore.Dump != nil:
			reasons = append(reasons, s.DataRestore.Dump.Service+" may hold a part of "+sourceOf(s))
		case place.Replaced:
			reasons = append(reasons, what+" is restored already")
		case !place.Filled:
			reasons = append(reasons, "there is nothing in "+what)
		case place.WasEmpty || s.DataRestore.Gone:
			reasons = append(reasons, "there was nothing in "+what+" before")
		}
	}
	return reasons
}

// lacksData says which data of a restore are not what its services ran on before: somebody else has gone on
// with it, or they were lost, and an engine would start a database on an empty volume. It objects to less
// than unlikeBefore does: somebody gives the run up, and a host that is gone must not keep it open.
func (r *runner) lacksData(ctx context.Context, steps []plan.Step) string {
	if r.isHalfRolledBack() {
		return "a part of the application is rolled back already"
	}
	if owed := r.owedContainers(steps); len(owed) > 0 {
		return "the restore has still to bring " + words.Few(owed, 8)
	}
	for _, s := range steps {
		if s.Kind != plan.RestoreVolume {
			continue
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		place, err := r.Recoverer.LookData(call, r.task(s).dataRestore())
		cancel()
		switch {
		case err != nil && s.DataRestore.Gone:
			return "nothing was in " + sourceOf(s) + " on " + s.Node + ", and what is there now can't be seen"
		case r.isHalfFed(s):
			return s.DataRestore.Dump.Service + " may hold a part of " + sourceOf(s)
		case err != nil: // the host is gone
		case place.Replaced:
			return sourceOf(s) + " on " + s.Node + " is restored already"
		case !place.Filled:
			return "there is nothing in " + sourceOf(s) + " on " + s.Node + ", on which " + strings.Join(s.DataRestore.Services, ", ") + " would start"
		}
	}
	return ""
}

// halfBefore says that the restore takes the place of one that was cut between its data, ""
// where it does not: its services waited before, and were not to run on half of them.
func (r *runner) halfBefore(steps []plan.Step) string {
	first := steps[0]
	if slices.ContainsFunc(r.plan.Hazards, func(h plan.Hazard) bool { return h.Code == diag.WrittenSince && h.Step == first.ID }) {
		return "" // they ran before, too
	}
	var back, late []string
	for _, s := range steps {
		if s.Kind != plan.RestoreVolume {
			continue
		}
		came := slices.ContainsFunc(r.seen.Hosts, func(h state.Host) bool {
			return slices.ContainsFunc(formerRestores(first.DataRestore), func(former string) bool {
				was := h.Restore(former, sourceOf(s))
				return was != nil && (was.Phase == state.RestoreDone || was.Phase == state.RestoreSwapping)
			})
		})
		if came {
			back = append(back, sourceOf(s))
		} else {
			late = append(late, sourceOf(s))
		}
	}
	if len(back) == 0 || len(late) == 0 {
		return ""
	}
	return fmt.Sprintf("an earlier restore was cut once it had restored %s, and not %s", strings.Join(back, ", "), strings.Join(late, ", "))
}

// forgetLeft removes what a restore that is given up has unpacked on its hosts.
func (t *task) forgetLeft(ctx context.Context) {
	for _, h := range t.seen.Hosts {
		for _, left := range h.DataRestores {
			source, is := strings.CutPrefix(left.ID, t.step.DataRestore.ID+".")
			if !is || left.Phase == state.RestoreDone || left.Cluster != t.plan.Cluster {
				continue
			}
			if t.keepsUnpacked(source) {
				continue
			}
			d := t.dataRestore()
			d.Node, d.Host, d.Path = h.Name, h, left.Place
			d.Kind, d.Name, _ = strings.Cut(source, ".")
			call, cancel := t.within(ctx)
			_, err := t.Recoverer.ForgetData(call, d)
			cancel()
			if err != nil {
				t.note(t.step, "what the restore has unpacked beside %s on %s can't be removed now: %v", left.Place, h.Name, err)
			}
		}
	}
}

// owedContainers returns the IDs of the containers that a restore brings, once it is too late to give the restore up:
// some may have been made or set aside, or their empty host may have joined. Only the swarm's record leads a new plan to them.
func (r *runner) owedContainers(steps []plan.Step) (ids []string) {
	first := steps[0].DataRestore
	hasBegun := !r.plan.Opened(first.ID) || len(formerRestores(first)) > 0
	for _, s := range r.plan.Steps[steps[0].ID:] {
		isOwn := s.Kind == plan.RestoreContainers && s.DataRestore.ID == first.ID
		isIrreversible := isOwn || s.Kind == plan.Join
		hasBegun = hasBegun || isIrreversible && r.journal.Intended(s.ID)
		if isOwn {
			ids = append(ids, lists.Map(s.Containers, func(c plan.ContainerWork) string { return c.Source })...)
		}
	}
	if !hasBegun {
		return nil
	}
	return ids
}

// isHalfRolledBack reports whether a rollback has changed an image, data or a spec, in this run or in one whose place
// it takes. Its applications must not run again before all of that is back.
func (r *runner) isHalfRolledBack() bool { return r.hasRolledBack(r.plan.Steps) }

// hasRolledBack is isHalfRolledBack for some of the steps.
func (r *runner) hasRolledBack(steps []plan.Step) bool {
	if r.plan.Rollback == nil {
		return false
	}
	return !r.plan.Opened(r.plan.Rollback.ID) || slices.ContainsFunc(steps, func(s plan.Step) bool {
		changes := s.Replaces() || s.Kind == plan.Adapt || s.Kind == plan.RestoreContainers || s.BringsObjects()
		return changes && r.journal.Effective(s.ID)
	})
}

// giveUpRestore ends a restore that has replaced nothing. The next try begins it anew, with all its applications.
func (r *runner) giveUpRestore(ctx context.Context, steps []plan.Step) error {
	first := r.task(r.failures().Narrow(steps[0]))
	if err := r.forgetUnpacked(ctx, steps); err != nil {
		return err
	}
	if err := first.startStopped(ctx); err != nil {
		return err
	}
	if err := first.dataTell(ctx, "Scaling the services back", r.Recoverer.Release); err != nil {
		return err
	}
	for _, s := range r.plan.Steps {
		if r.isGivenUp(s) && !s.RestoresData() {
			if err := r.task(s).record(journal.Record{Type: journal.Restart, Steps: []int{s.ID}}); err != nil {
				return err
			}
		}
	}
	return first.record(journal.Record{Type: journal.Restart})
}

// forgetUnpacked removes what the steps have unpacked. It fails where one has put its data in place.
func (r *runner) forgetUnpacked(ctx context.Context, steps []plan.Step) error {
	first := r.task(steps[0])
	for _, s := range steps {
		if s.Kind != plan.RestoreVolume || !r.journal.Intended(s.ID) {
			continue
		}
		call, cancel := first.within(ctx)
		replaced, err := r.Recoverer.ForgetData(call, r.task(s).dataRestore())
		cancel()
		switch {
		case err != nil:
			return err
		case replaced:
			return fmt.Errorf("%s on %s is restored already", sourceOf(s), s.Node)
		}
	}
	return nil
}

// keepsUnpacked reports whether a source, named as its host does, is in its place or waits for a later run.
func (t *task) keepsUnpacked(source string) bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		if s.Kind != plan.RestoreVolume || state.SourceKey(sourceOf(s)) != source {
			return false
		}
		outcome, isDone := t.journal.Outcomes[s.ID]
		isInPlace := isDone && !outcome.Skipped && !outcome.Kept
		return isInPlace || t.stayStopped().Has(sourceOf(s))
	})
}
