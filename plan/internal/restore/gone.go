package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// Backups go on after a deletion. This file finds the last one that has the deleted parts.

// A manifest names no object of the swarm, so a search decrypts backups.
const (
	alwaysSearched = 10 // the newest ones, even if their manifests show no change
	mostSearched   = 30 // of those after which a manifest shows a change
)

// pastBackup is a backup that latest may mean.
type pastBackup struct {
	*lineage.Candidate
	choice lineage.Choice
	next   *pastBackup // the next newer one of its block, or nil
}

// precedesChange reports whether a backup is the newest of its block, or the next one's manifest has other contents.
func (b *pastBackup) precedesChange() bool {
	return b.next == nil || !slices.Equal(outlineOf(b.Backup), outlineOf(b.next.Backup))
}

// outlineOf returns all that a manifest shows of which objects, containers and sources there were.
func outlineOf(b *state.Backup) []string {
	read := lists.Filter(b.Data, func(d state.BackupData) bool { return !d.Missing })
	return lists.Set(slices.Concat([]string{b.Raft.Objects.All()}, slices.Collect(maps.Keys(b.Listening)), lists.Map(b.Containers, state.BackupContainer.ID),
		lists.Map(b.TaskImages, func(i state.TaskImage) string { return i.Service }),
		lists.Map(read, func(d state.BackupData) string { return d.ID() + " " + d.Application })))
}

// pastBackups returns the backups that latest may mean, the newest first. advice names a backup that ends the list early.
func (p *Planner) pastBackups() (list []*pastBackup, advice string) {
	isListed, oldest := map[string]bool{}, map[string]*pastBackup{}
	for {
		choice := p.selector.Select(func(b *state.Backup) bool { return !isListed[b.ID] })
		switch {
		case choice.IsAmbiguous():
			return list, "A backup of another branch of the swarm may hold it: -restore=" + choice.Others[0].Backup.ID + ". "
		case choice.Unread != nil:
			return list, "Backup " + choice.Unread.Backup.ID + " can't be read now, so older ones were not searched. "
		case choice.Latest == nil:
			return list, ""
		}
		b := &pastBackup{p.usableCopy(choice.Latest), choice, oldest[choice.Latest.Backup.Backup]}
		list, isListed[b.Backup.ID], oldest[b.Backup.Backup] = append(list, b), true, b
	}
}

// lackedParts returns the parts of -only that an opened backup does not have. With needsServices the networks and
// secrets that a removed stack has left behind do not count as that stack.
func (p *Planner) lackedParts(parts *state.Parts, needsServices bool) []string {
	b := p.candidateOf(parts).Backup
	_, unknown := askedObjects(p.in.Only, nil, parts)
	return lists.Filter(p.in.Only, func(part string) bool {
		hasService := slices.ContainsFunc(parts.Held, func(s state.Spec) bool { return isService(s) && names(part, s) })
		switch {
		case isApplication(part):
			return !hasService && !slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return state.Includes([]string{part}, c.Application) })
		case strings.HasPrefix(part, "stack.") && needsServices:
			return !hasService
		case strings.HasPrefix(part, state.ContainerPart+"."):
			return !hasPart(b, part)
		}
		return slices.Contains(unknown, part)
	})
}

// hasPart reports whether a manifest has a container, a source, or an application's path in a source.
func hasPart(b *state.Backup, part string) bool {
	isNamed := func(id string) bool { return state.NamedBy([]string{part}, id) }
	return data.Holds(b, isNamed) || slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		d.Path = d.Subject()
		if d.Owned == nil { // backups of earlier releases do not list the paths
			return d.Kind == state.DataDirectory && len(d.OtherApplications) > 0 && state.Within(part, d.ID())
		}
		return state.Within(part, d.ID()) && hasPanelPath(b, part) || slices.ContainsFunc(d.Owned, func(o state.OwnedPath) bool {
			hasFiles := o.Lasting == nil || o.Lasting.Files > 0
			return hasFiles && (isNamed(d.InnerID(o.Path)) || state.Within(d.InnerID(o.Path), part))
		})
	})
}

// lastHolder returns the newest backup that has all that -only names. Without one, advice may say where else to search.
func (p *Planner) lastHolder(goal cluster.Goal, needsServices bool) (last *pastBackup, advice string, u *cluster.Unmet) {
	holds := func(b *pastBackup) bool {
		if u != nil {
			return false
		}
		parts, unread := p.opened(goal, b.Candidate)
		if unread != nil && parts != nil && parts.Damaged {
			p.plan.Hazards = lists.AppendNew(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData, Text: unread.Reason,
				Remedy: "An older backup is searched instead. To check this one: requeen backup verify " + b.Backup.ID})
			return false
		}
		u = unread
		return u == nil && len(p.lackedParts(parts, needsServices)) == 0
	}
	all, advice := p.pastBackups()
	changed := lists.Filter(all, (*pastBackup).precedesChange)
	last = lists.Find(slices.Concat(changed[:min(len(changed), mostSearched)], all[:min(len(all), alwaysSearched)]), holds)
	if last == nil && len(all) > alwaysSearched {
		advice += "If it was lost earlier, name an older backup (requeen backup list): -restore=ID. "
	}
	// One object may have been added when another was deleted, which no manifest shows. Or a backup is damaged.
	for b := last; b != nil && b.next != nil && holds(b.next); b = b.next {
		last = b.next
	}
	return last, advice, u
}

// partsToUse opens the backup that is asked for. For latest, that is the last one with all that is named.
func (p *Planner) partsToUse(goal cluster.Goal) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.plan.Hazards)
	c, why := p.AskedBackup()
	if c == nil {
		return nil, new(p.NoBackup(goal, why))
	}
	isLatest := p.in.Restore == "latest"
	parts, damaged := p.opened(goal, c)
	if damaged != nil && (parts == nil || !parts.Damaged || !isLatest) {
		return nil, damaged
	}
	if damaged == nil && len(p.lackedParts(parts, isLatest)) == 0 {
		return parts, nil
	}
	p.plan.Hazards = p.plan.Hazards[:hazards]
	lacked := p.lackedParts(parts, false)
	last, advice, u := p.lastHolder(goal, true)
	if last == nil && u == nil {
		last, advice, u = p.lastHolder(goal, false)
	}
	switch {
	case isLatest && u != nil:
		return nil, u
	case isLatest && last != nil:
		return p.partsBeforeLoss(goal, last)
	case damaged != nil:
		return nil, damaged
	}
	u = p.holdsNot(goal, parts, lacked)
	if u == nil {
		return parts, nil
	}
	u = cmp.Or((&objectsBack{Planner: p, parts: parts, from: c, goal: goal}).unknownApplications(), u)
	if u.Remedy = advice + p.separateHolders(lacked) + u.Remedy; last != nil {
		u.Remedy = p.holderRemedy(last.Backup)
	}
	return nil, u
}

func (p *Planner) holderRemedy(b *state.Backup) string {
	return fmt.Sprintf("Backup %s (%s old) has it: %s", b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), p.Command(b.ID, ""))
}

// openedHolder returns the newest of the opened backups that has one part of -only, or nil.
func (p *Planner) openedHolder(part string) (newest *state.Backup) {
	for i := range p.cluster.Observed.Parts {
		parts := &p.cluster.Observed.Parts[i]
		if parts.Problem == nil && !slices.Contains(p.lackedParts(parts, true), part) && (newest == nil || parts.Backup > newest.ID) {
			newest = p.candidateOf(parts).Backup
		}
	}
	return newest
}

// separateHolders returns a sentence for each of the parts that some backup has, though none has them all.
func (p *Planner) separateHolders(parts []string) (text string) {
	for _, part := range parts {
		if b := p.openedHolder(part); b != nil {
			text += "Backup " + b.ID + " has " + part + ". "
		}
	}
	return text
}

// partsBeforeLoss chooses as latest did when the last backup with the parts was the newest: its data may be suspect.
func (p *Planner) partsBeforeLoss(goal cluster.Goal, last *pastBackup) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.plan.Hazards)
	p.timed.before = last.Backup.Taken().Add(time.Nanosecond)
	p.selector.Before = p.timed.before
	c, _ := p.AskedBackup()
	p.selector.Before = time.Time{}
	parts, u := p.opened(goal, cmp.Or(c, last.Candidate))
	if parts == nil {
		return nil, u
	}
	if u != nil || len(p.lackedParts(parts, true)) > 0 {
		p.plan.Hazards, p.choice = p.plan.Hazards[:hazards], last.choice
		parts, _ = p.opened(goal, last.Candidate)
	}
	if parts.Backup == last.Backup.ID {
		p.noteLastHolder(last.Backup)
	}
	for _, part := range p.in.Only {
		mayHaveData := state.NamedBy([]string{"application.*", "stack.*", "service.*", "container.*"}, part)
		if newer := p.openedHolder(part); mayHaveData && newer != nil && newer.TakenAt.After(last.Backup.TakenAt) {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed, Remedy: "Approve this, or restore each part by a command of its own.",
				Text: fmt.Sprintf("%s comes from backup %s with the other parts, and lacks %s of later work that backup %s has.",
					part, parts.Backup, words.Span(newer.TakenAt.Sub(p.candidateOf(parts).Backup.TakenAt)), newer.ID)})
		}
	}
	return parts, nil
}

func (p *Planner) noteLastHolder(b *state.Backup) {
	p.hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s", b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), words.List(p.storedParts()))
}

// hasNamedData reports whether a manifest has all the containers and sources that -only names.
func (p *Planner) hasNamedData(b *state.Backup) bool {
	return !slices.ContainsFunc(p.storedParts(), func(part string) bool { return !IsObject(part) && !hasPart(b, part) })
}

// latestWithNamedData returns the newest backup, or the last one with the containers and sources that it lacks.
func (p *Planner) latestWithNamedData() (*lineage.Candidate, string) {
	c, why := p.NewestBackup(false)
	if c == nil || p.wantsPart(data.PartSwarm) || p.hasNamedData(c.Backup) {
		return c, why
	}
	last, _ := p.latest(p.selector, p.hasNamedData)
	if last == nil {
		return c, why
	}
	p.noteLastHolder(last.Backup)
	return p.FirstCopy(last), ""
}

// withHolder returns the refusal of a backup that lacks named containers or sources, with a backup that has them.
func (p *Planner) withHolder(u cluster.Unmet, b *state.Backup) cluster.Unmet {
	if c := p.NewestUsable(p.hasNamedData); c != nil && !p.hasNamedData(b) {
		u.Remedy = p.holderRemedy(c.Backup)
	}
	return u
}
