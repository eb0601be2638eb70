package data

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
)

// restoredMoment is the time as of which a step restores a source. The sources of one backup count as being of one time.
type restoredMoment struct {
	step document.Step
	at   time.Time
}

func (m restoredMoment) part() string { return m.step.DataRestore.Kind + "." + m.step.DataRestore.Name }

func (m restoredMoment) isReplayed() bool { return len(m.step.Replays()) > 0 }

// WarnOfSourcesFromDifferentTimes adds a hazard for each application, or copy of one, whose sources the finished plan
// restores as of different times.
func (p *Planner) WarnOfSourcesFromDifferentTimes() {
	if p.Plan.Move != nil { // A move reads its last copies while the application is stopped.
		return
	}
	byOwner := map[string][]restoredMoment{}
	for _, s := range p.Plan.Steps {
		b, held := p.sourceOfStep(s)
		if b == nil || p.Cluster.Durability.IsDisposableInBackup(*held) {
			continue
		}
		m := restoredMoment{step: s, at: cmp.Or(replayedUntil(s.Replays()), b.TakenAt)}
		_, into := state.SplitSourceAndRestoreTarget(m.part())
		for _, owner := range p.applicationsOfRestoredSource(s, b, *held) {
			if into != "" {
				owner = "the copy of " + owner
			}
			byOwner[owner] = append(byOwner[owner], m)
		}
	}
	for _, owner := range slices.Sorted(maps.Keys(byOwner)) {
		p.warnOfOlderSources(owner, byOwner[owner])
	}
}

// sourceOfStep returns the backup and the copy in it that a restore-volume step reads, or nil for any other step.
func (p *Planner) sourceOfStep(s document.Step) (*state.Backup, *state.BackupData) {
	if s.Kind != document.RestoreVolume {
		return nil, nil
	}
	id, _ := state.SplitSourceAndRestoreTarget(s.DataRestore.Kind + "." + s.DataRestore.Name)
	if inside := s.DataRestore.Inside; inside != nil {
		id = inside.OuterID()
	}
	if b := p.finder.ManifestOf(s.DataRestore.Backup, id); b != nil {
		return b, b.Source(id)
	}
	return nil, nil
}

// applicationsOfRestoredSource returns the applications whose data a step restores from a source of b.
func (p *Planner) applicationsOfRestoredSource(s document.Step, b *state.Backup, held state.BackupData) (names []string) {
	switch {
	case s.DataRestore.Inside != nil && s.Origin != nil && s.Origin.Application != "":
		return []string{s.Origin.Application}
	case held.Application != "":
		return []string{held.Application}
	}
	// A manifest does not name the users of a declared source.
	isServer := func(service string) bool { return held.Dump != nil && held.Dump.Service == service }
	if swarm := p.Cluster.Observed.Swarm; swarm != nil && p.Plan.Recovery == nil {
		place, isKnown := p.Cluster.Locator.CurrentLocationOf(b, held)
		for _, a := range swarm.Applications {
			if isServer(a.Name) || isKnown && ServiceMountsSource(&a, place) {
				names = lists.AppendIfAbsent(names, cmp.Or(a.Stack, a.Name))
			}
		}
		return names
	}
	for _, f := range p.Plan.Applications {
		mountsSource := slices.Contains(s.DataRestore.Services, f.Name) || slices.Contains(f.Data, held.ID())
		if isServer(f.Name) || held.Dump == nil && mountsSource {
			names = lists.AppendIfAbsent(names, f.Application)
		}
	}
	return names
}

func (p *Planner) warnOfOlderSources(owner string, moments []restoredMoment) {
	byTime := func(a, b restoredMoment) int { return a.at.Compare(b.at) }
	newest := slices.MaxFunc(moments, byTime)
	older := lists.Filter(moments, func(m restoredMoment) bool {
		isOfSameWALRun := m.isReplayed() && newest.isReplayed() && !walchain.CommonEnd([]time.Time{m.at, newest.at}).IsZero()
		return m.at.Before(newest.at) && !isOfSameWALRun
	})
	if len(older) == 0 {
		return
	}
	oldest := slices.MinFunc(older, byTime)
	hazard := document.Hazard{Code: diag.OtherDataOlder, Remedy: diag.Remedy(diag.OtherDataOlder),
		Text: fmt.Sprintf("The data of %s is restored from different times. %s is as of %s, and %s %s up to %s older.",
			owner, newest.part(), document.RestoredTimeWords(newest.at, newest.step.Replays()),
			words.Some(lists.Map(older, restoredMoment.part)),
			words.Plural(len(older), "is", "are"), words.Span(newest.at.Sub(oldest.at)))}
	if newest.isReplayed() { // Otherwise the older copy has its own hazard, which asks for any approval.
		hazard.Step, hazard.Node = newest.step.ID, newest.step.Node
	}
	p.Plan.Hazards = append(p.Plan.Hazards, hazard)
}
