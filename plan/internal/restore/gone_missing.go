package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// recentLoss is how long -only=missing searches for a deleted part. A part that nobody has missed for longer was
// probably deleted on purpose.
const recentLoss = 7 * 24 * time.Hour

// partsWithMissing returns the backup from before the latest loss. One plan restores from one backup, so each earlier
// loss becomes a task. Without -only=missing, only the services of the named stacks count.
func (p *Planner) partsWithMissing(goal cluster.Goal, newest *state.Parts) (*state.Parts, *cluster.Unmet) {
	used, known := newest, p.goneParts(newest, true)
	isChosen := len(known) > 0 || !slices.Equal(p.in.Only, []string{PartMissing}) || len(p.cluster.PendingRestores()) > 0
	all, _ := p.pastBackups()
	recent := lists.Filter(all, func(b *pastBackup) bool {
		return b.Backup.ID < newest.Backup && b.precedesChange() && p.in.Now.Sub(cmp.Or(b.next, b).Backup.TakenAt) <= recentLoss
	})
	for _, b := range recent[:min(len(recent), mostSearched)] {
		parts, u := p.opened(goal, b.Candidate)
		if parts == nil {
			return nil, u
		}
		if u != nil {
			p.hazard(diag.OlderHoldsData, 0, "", "%s", u.Reason)
			continue
		}
		gone := lists.Filter(p.goneParts(parts, false), func(part string) bool { return !slices.Contains(known, part) && p.isSearchedFor(parts, part) })
		known = append(known, gone...)
		switch age := words.Span(p.in.Now.Sub(b.Backup.TakenAt)); {
		case len(gone) == 0:
		case !isChosen:
			used, isChosen, p.choice, p.timed.before = parts, true, b.choice, b.Backup.Taken().Add(time.Nanosecond)
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed, Remedy: "Approve this, or leave out with -exclude what you deleted on purpose.",
				Text: fmt.Sprintf("Uses the older backup %s (%s old), the last one with %s.", parts.Backup, age, words.Few(gone, mostNamed))})
		default:
			h := document.Hazard{Code: diag.OlderHoldsData, Remedy: "Unless that was on purpose, restore from that backup too",
				Text: fmt.Sprintf("Deleted earlier, after backup %s (%s old), and not restored: %s.", parts.Backup, age, words.Few(gone, mostNamed))}
			flags := partFlags([]string{strings.Join(gone, ",")}, nil)
			if (len(gone) > mostNamed || len(p.in.Exclude) > 0) && slices.Contains(p.in.Only, PartMissing) {
				flags = partFlags([]string{PartMissing}, p.in.Exclude)
			}
			p.earlierLosses = append(p.earlierLosses, h.AsTask(document.TaskOptional, "requeen apply -restore="+parts.Backup+" "+strings.Join(lists.Map(flags, words.Argument), " ")))
		}
	}
	return used, nil
}

func isStack(part string) bool { return strings.HasPrefix(part, "stack.") }

// isSearchedFor reports whether -only asks for a gone part of an older backup.
func (p *Planner) isSearchedFor(parts *state.Parts, part string) bool {
	s := find(parts.Held, part)
	return slices.Contains(p.in.Only, PartMissing) || s != nil && isService(*s) && state.NamedBy(p.in.Only, "stack."+s.Stack())
}

// goneParts returns the parts of an opened backup that the swarm and its hosts lack. Each release leaves an image
// behind, and some leave a container's name, so those count only in the newest backup.
func (p *Planner) goneParts(parts *state.Parts, isNewest bool) []string {
	b := p.candidateOf(parts).Backup
	objects, _ := askedObjects([]string{PartMissing}, p.in.Exclude, parts)
	ids := lists.Map(objects, state.Spec.Part)
	add := func(id, application string) {
		if !state.NamedBy(p.in.Exclude, id) && !state.NamedBy(p.in.Exclude, ApplicationPrefix+application) {
			ids = append(ids, id)
		}
	}
	for _, held := range b.Containers {
		isReplaced := slices.ContainsFunc(p.liveContainers(), func(c liveContainer) bool { return c.Application() == held.Application && b.Container(c.id()) == nil })
		hasNode := p.cluster.Successor(held.Node, held.NodeID) != nil
		if hasNode && !held.Missing && (isNewest || !isReplaced) && p.cluster.ContainerPresence(held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	for _, held := range b.Data {
		_, isPlaced := p.cluster.PlaceOf(b, held)
		if !held.Missing && held.Dump == nil && (isNewest || isPlaced && held.Image == nil) && p.cluster.Presence(b, held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	return ids
}
