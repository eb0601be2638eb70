package latest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// Search chooses among the backups by their decrypted content.
type Search struct {
	*draft.Draft
	finder *Finder
	// EarlierLosses are the tasks for missing parts that only older backups have.
	EarlierLosses []document.Hazard
}

// NewSearch returns a Search that goes on from the choices of a Finder.
func NewSearch(finder *Finder) *Search { return &Search{Draft: finder.Draft, finder: finder} }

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
func (p *Search) pastBackups() (list []*pastBackup, advice string) {
	isListed, oldest := map[string]bool{}, map[string]*pastBackup{}
	for {
		choice := p.finder.selector.Select(func(b *state.Backup) bool { return !isListed[b.ID] })
		switch {
		case choice.IsAmbiguous():
			return list, "A backup of another branch of the swarm may hold it: -restore=" + choice.Others[0].Backup.ID + ". "
		case choice.Unread != nil:
			return list, "Backup " + choice.Unread.Backup.ID + " can't be read now, so older ones were not searched. "
		case choice.Latest == nil:
			return list, ""
		}
		b := &pastBackup{p.finder.UsableCopy(choice.Latest), choice, oldest[choice.Latest.Backup.Backup]}
		list, isListed[b.Backup.ID], oldest[b.Backup.Backup] = append(list, b), true, b
	}
}

// lackedParts returns the parts of -only that an opened backup does not have. With needsServices the networks and
// secrets that a removed stack has left behind do not count as that stack.
func (p *Search) lackedParts(parts *state.Parts, needsServices bool) []string {
	b := p.CandidateOf(parts).Backup
	_, unknown := selection.AskedObjects(p.In.Only, nil, parts)
	return lists.Filter(p.In.Only, func(part string) bool {
		hasService := slices.ContainsFunc(parts.Held, func(s state.Spec) bool { return selection.IsService(s) && selection.Names(part, s) })
		switch {
		case selection.IsApplication(part):
			return !hasService && !slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return state.Includes([]string{part}, c.Application) })
		case strings.HasPrefix(part, "stack.") && needsServices:
			return !hasService
		case strings.HasPrefix(part, state.ContainerPart+"."):
			return !hasPart(p.Selectable(b), part)
		}
		return slices.Contains(unknown, part)
	})
}

// lastHolder returns the newest backup that has all that -only names. Without one, advice may say where else to search.
func (p *Search) lastHolder(goal cluster.Goal, needsServices bool) (last *pastBackup, advice string, u *cluster.Unmet) {
	holds := func(b *pastBackup) bool {
		if u != nil {
			return false
		}
		parts, unread := p.Opened(goal, b.Candidate)
		if unread != nil && parts != nil && parts.Damaged {
			p.Plan.Hazards = lists.AppendNew(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData, Text: unread.Reason,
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

// PartsToUse opens the backup that is asked for. For latest, that is the last one with all that is named.
func (p *Search) PartsToUse(goal cluster.Goal) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.Plan.Hazards)
	c, why := p.finder.AskedBackup()
	if c == nil {
		return nil, new(p.finder.NoBackup(goal, why))
	}
	isLatest := p.In.Restore == "latest"
	parts, damaged := p.Opened(goal, c)
	if damaged != nil && (parts == nil || !parts.Damaged || !isLatest) {
		return nil, damaged
	}
	if damaged == nil && len(p.lackedParts(parts, isLatest)) == 0 {
		return parts, nil
	}
	p.Plan.Hazards = p.Plan.Hazards[:hazards]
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
	u = cmp.Or(p.UnknownApplications(goal, parts, c.Backup), u)
	if u.Remedy = advice + p.separateHolders(lacked) + u.Remedy; last != nil {
		u.Remedy = p.finder.holderRemedy(last.Backup)
	}
	return nil, u
}

// openedHolder returns the newest of the opened backups that has one part of -only, or nil.
func (p *Search) openedHolder(part string) (newest *state.Backup) {
	for i := range p.Cluster.Observed.Parts {
		parts := &p.Cluster.Observed.Parts[i]
		if parts.Problem == nil && !slices.Contains(p.lackedParts(parts, true), part) && (newest == nil || parts.Backup > newest.ID) {
			newest = p.CandidateOf(parts).Backup
		}
	}
	return newest
}

// separateHolders returns a sentence for each of the parts that some backup has, though none has them all.
func (p *Search) separateHolders(parts []string) (text string) {
	for _, part := range parts {
		if b := p.openedHolder(part); b != nil {
			text += "Backup " + b.ID + " has " + part + ". "
		}
	}
	return text
}

// partsBeforeLoss chooses as latest did when the last backup with the parts was the newest: its data may be suspect.
func (p *Search) partsBeforeLoss(goal cluster.Goal, last *pastBackup) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.Plan.Hazards)
	p.finder.timed.before = last.Backup.Taken().Add(time.Nanosecond)
	p.finder.selector.Before = p.finder.timed.before
	c, _ := p.finder.AskedBackup()
	p.finder.selector.Before = time.Time{}
	parts, u := p.Opened(goal, cmp.Or(c, last.Candidate))
	if parts == nil {
		return nil, u
	}
	if u != nil || len(p.lackedParts(parts, true)) > 0 {
		p.Plan.Hazards, p.finder.choice = p.Plan.Hazards[:hazards], last.choice
		parts, _ = p.Opened(goal, last.Candidate)
	}
	if parts.Backup == last.Backup.ID {
		p.finder.noteLastHolder(last.Backup)
	}
	for _, part := range p.In.Only {
		mayHaveData := state.NamedBy([]string{"application.*", "stack.*", "service.*", "container.*"}, part)
		if newer := p.openedHolder(part); mayHaveData && newer != nil && newer.TakenAt.After(last.Backup.TakenAt) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed, Remedy: "Approve this, or restore each part by a command of its own.",
				Text: fmt.Sprintf("%s comes from backup %s with the other parts, and lacks %s of later work that backup %s has.",
					part, parts.Backup, words.Span(newer.TakenAt.Sub(p.CandidateOf(parts).Backup.TakenAt)), newer.ID)})
		}
	}
	return parts, nil
}

// recentLoss is how long -only=missing searches for a deleted part. A part that nobody has missed for longer was
// probably deleted on purpose.
const recentLoss = 7 * 24 * time.Hour

// PartsWithMissing returns the backup from before the latest loss. One plan restores from one backup, so each earlier
// loss becomes a task. Without -only=missing, only the services of the named stacks count.
func (p *Search) PartsWithMissing(goal cluster.Goal, newest *state.Parts) (*state.Parts, *cluster.Unmet) {
	used, known := newest, p.goneParts(newest, true)
	isChosen := len(known) > 0 || !slices.Equal(p.In.Only, []string{selection.PartMissing}) || len(cluster.PendingRestores(p.Cluster.Observed)) > 0
	all, _ := p.pastBackups()
	recent := lists.Filter(all, func(b *pastBackup) bool {
		return b.Backup.ID < newest.Backup && b.precedesChange() && p.In.Now.Sub(cmp.Or(b.next, b).Backup.TakenAt) <= recentLoss
	})
	for _, b := range recent[:min(len(recent), mostSearched)] {
		parts, u := p.Opened(goal, b.Candidate)
		if parts == nil {
			return nil, u
		}
		if u != nil {
			p.Hazard(diag.OlderHoldsData, 0, "", "%s", u.Reason)
			continue
		}
		gone := lists.Filter(p.goneParts(parts, false), func(part string) bool { return !slices.Contains(known, part) && p.isSearchedFor(parts, part) })
		known = append(known, gone...)
		switch age := words.Span(p.In.Now.Sub(b.Backup.TakenAt)); {
		case len(gone) == 0:
		case !isChosen:
			used, isChosen, p.finder.choice, p.finder.timed.before = parts, true, b.choice, b.Backup.Taken().Add(time.Nanosecond)
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed, Remedy: "Approve this, or leave out with -exclude what you deleted on purpose.",
				Text: fmt.Sprintf("Uses the older backup %s (%s old), the last one with %s.", parts.Backup, age, words.Few(gone, selection.MostNamed))})
		default:
			h := document.Hazard{Code: diag.OlderHoldsData, Remedy: "Unless that was on purpose, restore from that backup too",
				Text: fmt.Sprintf("Deleted earlier, after backup %s (%s old), and not restored: %s.", parts.Backup, age, words.Few(gone, selection.MostNamed))}
			flags := selection.PartFlags([]string{strings.Join(gone, ",")}, nil)
			if (len(gone) > selection.MostNamed || len(p.In.Exclude) > 0) && slices.Contains(p.In.Only, selection.PartMissing) {
				flags = selection.PartFlags([]string{selection.PartMissing}, selection.ExcludesFor(p.In.Exclude, parts.Held, parts.HeldAttachments))
			}
			p.EarlierLosses = append(p.EarlierLosses, h.AsTask(document.TaskOptional, "requeen apply -restore="+parts.Backup+" "+strings.Join(lists.Map(flags, words.Argument), " ")))
		}
	}
	return used, nil
}

// isSearchedFor reports whether -only asks for a gone part of an older backup.
func (p *Search) isSearchedFor(parts *state.Parts, part string) bool {
	s := selection.Find(parts.Held, part)
	return slices.Contains(p.In.Only, selection.PartMissing) || s != nil && selection.IsService(*s) && state.NamedBy(p.In.Only, "stack."+s.Stack())
}

// goneParts returns the parts of an opened backup that the swarm and its hosts lack. Each release leaves an image
// behind, and some leave a container's name, so those count only in the newest backup.
func (p *Search) goneParts(parts *state.Parts, isNewest bool) []string {
	b := p.CandidateOf(parts).Backup
	objects, _ := selection.AskedObjects([]string{selection.PartMissing}, p.In.Exclude, parts)
	ids := lists.Map(objects, state.Spec.Part)
	add := func(id, application string) {
		if !state.NamedBy(p.In.Exclude, id) && !state.NamedBy(p.In.Exclude, selection.ApplicationPrefix+application) {
			ids = append(ids, id)
		}
	}
	for _, held := range b.Containers {
		isReplaced := slices.ContainsFunc(selection.LiveContainers(p.Cluster.Membership), func(c selection.LiveContainer) bool {
			return c.Application() == held.Application && b.Container(c.Id()) == nil
		})
		hasNode := p.Cluster.Membership.Successor(held.Node, held.NodeID) != nil
		if hasNode && !held.Missing && (isNewest || !isReplaced) && p.Cluster.Locator.ContainerPresence(held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	for _, held := range b.Data {
		_, isPlaced := p.Cluster.Locator.PlaceOf(b, held)
		counts := isNewest || isPlaced && held.Image == nil && !held.IsLeftBehind
		if !held.Missing && held.Dump == nil && counts && p.Cluster.Locator.Presence(b, held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	return ids
}

// DeletedEarlier warns of data that an older backup holds, and that were gone before this one was made.
func (p *Search) DeletedEarlier(b *state.Backup) {
	var ids []string
	lists := func(d state.BackupData) bool {
		return slices.ContainsFunc(b.Data, func(o state.BackupData) bool { return state.SourceSubject(o.Name) == state.SourceSubject(d.Name) })
	}
	deleted := func(o *state.Backup) []state.BackupData {
		return slices.DeleteFunc(slices.Clone(o.Data), func(d state.BackupData) bool {
			isData := d.Found && !d.Missing && d.Kind != state.DataImage
			return !isData || lists(d) || p.Cluster.Durability.IsDisposableCopy(d) || p.Cluster.Locator.Presence(o, d) != state.Absent
		})
	}
	older := p.finder.newestBefore(b, func(o *state.Backup) bool { return len(deleted(o)) > 0 })
	if older == nil || len(p.EarlierLosses) > 0 {
		return
	}
	for _, d := range deleted(older.Backup) {
		ids = append(ids, d.ID())
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
		Text:   fmt.Sprintf("%s %s gone before backup %s was made, and %s not restored.", words.Few(ids, 8), words.Plural(len(ids), "was", "were"), b.ID, words.Plural(len(ids), "is", "are")),
		Remedy: "If that is what you miss: requeen plan -restore=" + older.Backup.ID + " -only=missing"})
}

// CandidateOf returns the backup that was opened.
func (p *Search) CandidateOf(parts *state.Parts) *lineage.Candidate {
	backups := p.Cluster.Observed.Repository(parts.Repository).Backups
	at := slices.IndexFunc(backups, func(b state.Backup) bool { return b.ID == parts.Backup })
	return &lineage.Candidate{Backup: &backups[at], Repository: parts.Repository}
}

// Opened is what was read of a backup, or why it was not.
func (p *Search) Opened(goal cluster.Goal, c *lineage.Candidate) (*state.Parts, *cluster.Unmet) {
	parts := p.Cluster.Observed.PartsOf(c.Repository, c.Backup.ID)
	switch {
	case parts == nil:
		p.Plan.Opens = &document.BackupAt{Repository: c.Repository, ID: c.Backup.ID}
		return nil, &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: "Backup " + c.Backup.ID + " was not opened, so its content can't be compared with the running swarm.",
			Remedy: "Plan without -state, on a machine that can reach the hosts."}
	case parts.Problem != nil:
		return parts, &cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: words.Sentence(fmt.Sprintf("Backup %s could not be compared with the running swarm: %s", c.Backup.ID, parts.Problem.Text)),
			Remedy: words.Sentence(cmp.Or(parts.Problem.Remedy, diag.Remedy(diag.BackupUnfit)))}
	}
	return parts, nil
}

// holdsNot names what no object of a backup is called, with the nearest name.
func (p *Search) holdsNot(goal cluster.Goal, parts *state.Parts, nothing []string) *cluster.Unmet {
	if len(nothing) == 0 {
		return nil
	}
	held := selection.PartsOf(p.CandidateOf(parts).Backup)
	for _, s := range parts.Held {
		if slices.Contains(selection.ObjectKinds, s.Kind) {
			held = append(held, selection.ObjectParts(s)...)
		}
	}
	remedy := words.DidYouMean(selection.StoredName(nothing[0]), lists.Set(held), "To see what a backup holds: requeen backup show")
	return &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: fmt.Sprintf("Backup %s does not hold %s. Nothing is changed.", parts.Backup, words.List(nothing)), Remedy: remedy}
}

// HeldApplications returns the names of the backup's applications, sorted. A partial one has the specs of others too.
func HeldApplications(parts *state.Parts, b *state.Backup) []string {
	names := lists.Map(lists.Filter(parts.Held, selection.IsService), selection.OwnerOf)
	for _, c := range b.Containers {
		names = append(names, c.Application)
	}
	return lists.Filter(lists.Set(names), func(name string) bool { return state.Includes(b.Only, name) })
}

// UnknownApplications refuses the patterns that name no application of the backup.
func (p *Search) UnknownApplications(goal cluster.Goal, parts *state.Parts, b *state.Backup) *cluster.Unmet {
	held := HeldApplications(parts, b)
	unknown := lists.Filter(p.In.Only, func(part string) bool {
		return selection.IsApplication(part) && !slices.ContainsFunc(held, func(name string) bool { return state.NamedBy([]string{part}, selection.ApplicationPrefix+name) })
	})
	if len(unknown) == 0 {
		return nil
	}
	has := "It has no application at all."
	if len(held) > 0 {
		has = "It has " + words.Few(held, selection.MostApplications) + "."
	}
	remedy := words.DidYouMean(unknown[0], state.ApplicationParts(held), "Name one of those, or another backup: requeen backup list")
	return &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: fmt.Sprintf("Backup %s does not hold %s. %s", parts.Backup, words.List(unknown), has), Remedy: remedy}
}
