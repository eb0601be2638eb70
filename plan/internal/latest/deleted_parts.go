package latest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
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

// Search chooses the backup to restore by the backups' decrypted content, which is needed to find services, secrets and
// other objects of the swarm.
type Search struct {
	*draft.Draft
	finder *Finder
	// EarlierDeletionTasks holds follow-up tasks for deleted parts that only older backups than the chosen one have.
	EarlierDeletionTasks []document.Hazard
}

// NewSearch returns a Search that shares its draft and its choices with finder.
func NewSearch(finder *Finder) *Search { return &Search{Draft: finder.Draft, finder: finder} }

// Backups continue after a deletion, so the newest backup may lack the deleted parts. This file finds the last backup
// that has them.

// A manifest does not name the swarm's objects, so a search has to decrypt backups. These constants limit how many.
const (
	// newestBackupsAlwaysSearched is the number of newest backups that are searched even if their manifests show no
	// change.
	newestBackupsAlwaysSearched = 10
	// maxChangedBackupsSearched is the maximum number of backups that are searched because the next manifest shows a
	// change.
	maxChangedBackupsSearched = 30
)

// pastBackup is a backup that "latest" may resolve to when deleted parts are searched for.
type pastBackup struct {
	*lineage.Candidate
	choice lineage.Choice
	next   *pastBackup // next is the next newer backup of the same block, or nil.
}

// precedesChange reports whether a backup is the newest of its block, or the manifest of the next backup lists
// different objects, containers or sources.
func (b *pastBackup) precedesChange() bool {
	return b.next == nil || !slices.Equal(manifestContentSummary(b.Backup), manifestContentSummary(b.next.Backup))
}

// manifestContentSummary returns a sorted summary of the objects, containers and sources that a manifest lists, for
// comparison with another manifest.
func manifestContentSummary(b *state.Backup) []string {
	read := lists.Filter(b.Data, func(d state.BackupData) bool { return !d.Missing })
	return lists.SortedUnique(slices.Concat([]string{b.Raft.Objects.All()}, slices.Collect(maps.Keys(b.Listening)),
		lists.Map(b.Containers, state.BackupContainer.ID),
		lists.Map(b.TaskImages, func(i state.TaskImage) string { return i.Service }),
		lists.Map(read, func(d state.BackupData) string { return d.ID() + " " + d.Application })))
}

// pastBackups returns the backups that "latest" may resolve to, newest first. If an unreadable backup or another branch
// of history ends the list early, advice is a sentence that names that backup.
func (p *Search) pastBackups() (list []*pastBackup, advice string) {
	isListed, oldest := map[string]bool{}, map[string]*pastBackup{}
	for {
		choice := p.finder.selector.SelectLatest(func(b *state.Backup) bool { return !isListed[b.ID] })
		switch {
		case choice.IsAmbiguous():
			return list,
				"A backup from another branch of the swarm's history may hold the missing part: " +
					cmdline.Flag("restore", choice.OnOtherBranches[0].Backup.ID) + ". "
		case choice.NewerUnreadable != nil:
			return list, "Backup " + choice.NewerUnreadable.Backup.ID + " can't be read now, so older ones were not searched. "
		case choice.Latest == nil:
			return list, ""
		}
		b := &pastBackup{p.finder.UsableCopy(choice.Latest), choice, oldest[choice.Latest.Backup.Backup]}
		list = append(list, b)
		isListed[b.Backup.ID] = true
		oldest[b.Backup.Backup] = b
	}
}

// requestedPartsMissingFrom returns the parts that -only names and a decrypted backup does not have. If needsServices
// is set, a stack counts as present only if the backup has one of its services, and not just the networks and secrets
// that a removed stack leaves behind.
func (p *Search) requestedPartsMissingFrom(parts *state.Parts, needsServices bool) []string {
	b := p.CandidateOf(parts).Backup
	_, unknown := selection.RequestedObjects(p.In.Only, nil, parts)
	return lists.Filter(p.In.Only, func(part string) bool {
		hasService := slices.ContainsFunc(parts.Held, func(s state.Spec) bool {
			return selection.IsService(s) && selection.MatchesObject(part, s)
		})
		switch {
		case selection.IsApplicationSelector(part):
			return !hasService && !slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool {
				return state.IncludesApplication([]string{part}, c.Application)
			})
		case strings.HasPrefix(part, "stack.") && needsServices:
			return !hasService
		case strings.HasPrefix(part, state.ContainerIDPrefix+"."):
			return !hasPart(p.WithSelectableSources(b), part)
		}
		return slices.Contains(unknown, part)
	})
}

// newestBackupWithRequestedParts returns the newest backup that has all the parts that -only names. If there is none,
// advice may suggest where else to search. u is set if a backup that had to be searched could not be opened.
func (p *Search) newestBackupWithRequestedParts(
	goal cluster.Goal, needsServices bool,
) (last *pastBackup, advice string, u *cluster.Unmet) {
	holds := func(b *pastBackup) bool {
		if u != nil {
			return false
		}
		parts, unread := p.OpenBackup(goal, b.Candidate)
		if unread != nil && parts != nil && parts.Damaged {
			p.Plan.Hazards = lists.AppendIfAbsent(p.Plan.Hazards, document.Hazard{
				Code: diag.OlderHoldsData,
				Text: unread.Reason,
				Remedy: "An older backup is searched instead. To check the damaged backup: requeen backup verify " +
					b.Backup.ID,
			})
			return false
		}
		u = unread
		return u == nil && len(p.requestedPartsMissingFrom(parts, needsServices)) == 0
	}
	all, advice := p.pastBackups()
	changed := lists.Filter(all, (*pastBackup).precedesChange)
	last = lists.Find(slices.Concat(changed[:min(len(changed), maxChangedBackupsSearched)],
		all[:min(len(all), newestBackupsAlwaysSearched)]), holds)
	if last == nil && len(all) > newestBackupsAlwaysSearched {
		advice += "If it was lost earlier, name an older backup (requeen backup list): " +
			cmdline.Flag("restore", cmdline.AnyBackup) + ". "
	}
	// A newer backup may have the parts too: manifests show no change if one object was added while another was
	// deleted, and a damaged backup may have been skipped.
	for b := last; b != nil && b.next != nil && holds(b.next); b = b.next {
		last = b.next
	}
	return last, advice, u
}

// OpenRequestedBackup returns the decrypted content of the requested backup, or an unmet goal if the backup can't be
// opened or lacks a part that -only names. For "latest", it uses the newest backup that has all those parts.
func (p *Search) OpenRequestedBackup(goal cluster.Goal) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.Plan.Hazards)
	c, why := p.finder.RequestedBackup()
	if c == nil {
		return nil, new(p.finder.NoBackupGoal(goal, why))
	}
	isLatest := p.In.Restore == "latest"
	parts, damaged := p.OpenBackup(goal, c)
	canSearchOlder := isLatest && parts != nil && parts.Damaged
	if damaged != nil && !canSearchOlder {
		return nil, damaged
	}
	if damaged == nil && len(p.requestedPartsMissingFrom(parts, isLatest)) == 0 {
		return parts, nil
	}
	p.Plan.Hazards = p.Plan.Hazards[:hazards]
	lacked := p.requestedPartsMissingFrom(parts, false)
	last, advice, u := p.newestBackupWithRequestedParts(goal, true)
	if last == nil && u == nil {
		last, advice, u = p.newestBackupWithRequestedParts(goal, false)
	}
	switch {
	case isLatest && u != nil:
		return nil, u
	case isLatest && last != nil:
		return p.openBackupBeforeDeletion(goal, last)
	case damaged != nil:
		return nil, damaged
	}
	u = p.unknownPartsGoal(goal, parts, lacked)
	if u == nil {
		return parts, nil
	}
	u = cmp.Or(p.CheckApplicationsInBackup(goal, parts, c.Backup), u)
	u.Remedy = advice + p.describeBackupPerPart(lacked) + u.Remedy
	if last != nil {
		u.Remedy = p.finder.restoreFromOtherBackupRemedy(last.Backup)
	}
	return nil, u
}

// newestOpenedBackupWith returns the newest of the decrypted backups that has the given part of -only, or nil.
func (p *Search) newestOpenedBackupWith(part string) (newest *state.Backup) {
	for i := range p.Cluster.Observed.Parts {
		parts := &p.Cluster.Observed.Parts[i]
		if parts.Problem != nil || slices.Contains(p.requestedPartsMissingFrom(parts, true), part) {
			continue
		}
		if newest == nil || parts.Backup > newest.ID {
			newest = p.CandidateOf(parts).Backup
		}
	}
	return newest
}

// describeBackupPerPart returns one sentence for each part that names a backup with that part. It is used when no single
// backup has all the parts.
func (p *Search) describeBackupPerPart(parts []string) (text string) {
	for _, part := range parts {
		if b := p.newestOpenedBackupWith(part); b != nil {
			text += "Backup " + b.ID + " has " + part + ". "
		}
	}
	return text
}

// openBackupBeforeDeletion returns the decrypted content of the backup that "latest" resolved to at the time when last,
// the last backup with the requested parts, was the newest. That may be an older backup, because the data in last may
// be suspect.
func (p *Search) openBackupBeforeDeletion(goal cluster.Goal, last *pastBackup) (*state.Parts, *cluster.Unmet) {
	hazards := len(p.Plan.Hazards)
	p.finder.timeRequest.before = last.Backup.Taken().Add(time.Nanosecond)
	p.finder.selector.TakenBefore = p.finder.timeRequest.before
	c, _ := p.finder.RequestedBackup()
	p.finder.selector.TakenBefore = time.Time{}
	parts, u := p.OpenBackup(goal, cmp.Or(c, last.Candidate))
	if parts == nil {
		return nil, u
	}
	if u != nil || len(p.requestedPartsMissingFrom(parts, true)) > 0 {
		p.Plan.Hazards, p.finder.lastChoice = p.Plan.Hazards[:hazards], last.choice
		parts, _ = p.OpenBackup(goal, last.Candidate)
	}
	if parts.Backup == last.Backup.ID {
		p.finder.warnOfOlderBackupUsed(last.Backup)
	}
	for _, part := range p.In.Only {
		mayHaveData := state.AnyPatternMatchesID([]string{"application.*", "stack.*", "service.*", "container.*"}, part)
		newer := p.newestOpenedBackupWith(part)
		if mayHaveData && newer != nil && newer.TakenAt.After(last.Backup.TakenAt) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.OlderCopyUsed,
				Remedy: "Approve this, or restore each part with a separate command.",
				Text: fmt.Sprintf("%s is restored from backup %s together with the other parts, "+
					"so it misses %s of later changes that backup %s has.",
					part, parts.Backup, words.Span(newer.TakenAt.Sub(p.CandidateOf(parts).Backup.TakenAt)), newer.ID),
			})
		}
	}
	return parts, nil
}

// deletionSearchWindow is how far back -only=missing searches for a deleted part. A part that nobody has missed for
// longer was probably deleted on purpose.
const deletionSearchWindow = 7 * 24 * time.Hour

// OpenBackupWithMissingParts returns the decrypted content of the last backup before the most recent deletion. A plan
// restores from a single backup, so each earlier deletion is added to EarlierDeletionTasks as a follow-up task. Without
// -only=missing, only deleted services of the named stacks count.
func (p *Search) OpenBackupWithMissingParts(goal cluster.Goal, newest *state.Parts) (*state.Parts, *cluster.Unmet) {
	used, known := newest, p.deletedParts(newest, true)
	isChosen := len(known) > 0 || !slices.Equal(p.In.Only, []string{selection.SelectAllMissingParts}) ||
		len(cluster.PendingRestores(p.Cluster.Observed)) > 0
	all, _ := p.pastBackups()
	recent := lists.Filter(all, func(b *pastBackup) bool {
		return b.Backup.ID < newest.Backup && b.precedesChange() &&
			p.In.Now.Sub(cmp.Or(b.next, b).Backup.TakenAt) <= deletionSearchWindow
	})
	for _, b := range recent[:min(len(recent), maxChangedBackupsSearched)] {
		parts, u := p.OpenBackup(goal, b.Candidate)
		if parts == nil {
			return nil, u
		}
		if u != nil {
			p.AddHazard(diag.OlderHoldsData, 0, "", "%s", u.Reason)
			continue
		}
		gone := lists.Filter(p.deletedParts(parts, false), func(part string) bool {
			return !slices.Contains(known, part) && p.wantsDeletedPart(parts, part)
		})
		known = append(known, gone...)
		switch age := words.Span(p.In.Now.Sub(b.Backup.TakenAt)); {
		case len(gone) == 0:
		case !isChosen:
			used, isChosen = parts, true
			p.finder.lastChoice = b.choice
			p.finder.timeRequest.before = b.Backup.Taken().Add(time.Nanosecond)
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.OlderCopyUsed,
				Remedy: "Approve this, or use -exclude for the parts that you deleted on purpose.",
				Text: fmt.Sprintf("Uses the older backup %s (%s old), the last one with %s.",
					parts.Backup, age, words.Few(gone, selection.MaxNamesInWarning)),
			})
		default:
			h := document.Hazard{
				Code:   diag.OlderHoldsData,
				Remedy: "Unless the deletion was intended, restore from that backup too",
				Text: fmt.Sprintf("This plan does not restore an earlier deletion. "+
					"Backup %s (%s old) is the last one with %s.",
					parts.Backup, age, words.Few(gone, selection.MaxNamesInWarning)),
			}
			restore := cmdline.ApplyRestore(parts.Backup, gone...)
			if (len(gone) > selection.MaxNamesInWarning || len(p.In.Exclude) > 0) &&
				slices.Contains(p.In.Only, selection.SelectAllMissingParts) {
				restore = cmdline.ApplyRestore(parts.Backup, selection.SelectAllMissingParts).
					Excluding(selection.ExcludesForSuggestedRestore(p.In.Exclude, parts.Held, parts.HeldAttachments)...)
			}
			p.EarlierDeletionTasks = append(p.EarlierDeletionTasks,
				h.AsRestoreTask(document.TaskOptional, p.In.Advisor, restore))
		}
	}
	return used, nil
}

// wantsDeletedPart reports whether -only requests a deleted part of an older backup, either as "missing" or as a service
// of a named stack.
func (p *Search) wantsDeletedPart(parts *state.Parts, part string) bool {
	s := selection.FindObjectByPartName(parts.Held, part)
	if slices.Contains(p.In.Only, selection.SelectAllMissingParts) {
		return true
	}
	return s != nil && selection.IsService(*s) && state.AnyPatternMatchesID(p.In.Only, "stack."+s.Stack())
}

// deletedParts returns the parts of a decrypted backup that no longer exist in the swarm or on its hosts. Every
// deployment drops an image, and some drop a container's name, so images and replaced containers count only if isNewest
// is set.
func (p *Search) deletedParts(parts *state.Parts, isNewest bool) []string {
	b := p.CandidateOf(parts).Backup
	objects, _ := selection.RequestedObjects([]string{selection.SelectAllMissingParts}, p.In.Exclude, parts)
	ids := lists.Map(objects, state.Spec.Part)
	add := func(id, application string) {
		if !state.AnyPatternMatchesID(p.In.Exclude, id) && !state.AnyPatternMatchesID(p.In.Exclude, selection.ApplicationPrefix+application) {
			ids = append(ids, id)
		}
	}
	for _, held := range b.Containers {
		isReplaced := slices.ContainsFunc(selection.LiveStandaloneContainers(p.Cluster.Membership),
			func(c selection.LiveStandaloneContainer) bool {
				return c.Application() == held.Application && b.Container(c.PartName()) == nil
			})
		hasNode := p.Cluster.Membership.Successor(held.Node, held.NodeID) != nil
		if !hasNode || held.Missing {
			continue
		}
		if (isNewest || !isReplaced) && p.Cluster.Locator.ContainerPresence(held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	for _, held := range b.Data {
		_, isPlaced := p.Cluster.Locator.CurrentLocationOf(b, held)
		counts := isNewest || isPlaced && held.Image == nil && !held.IsLeftBehind
		if held.Missing || held.Dump != nil {
			continue
		}
		if counts && p.Cluster.Locator.PresenceOnHosts(b, held) == state.Absent {
			add(held.ID(), held.Application)
		}
	}
	return ids
}

// WarnOfEarlierDeletions warns about data that is not restored because it was deleted before b was made, and that an
// older backup still has.
func (p *Search) WarnOfEarlierDeletions(b *state.Backup) {
	var ids []string
	isListed := func(d state.BackupData) bool {
		return slices.ContainsFunc(b.Data, func(o state.BackupData) bool {
			return state.UnescapeSourceNameWithoutNode(o.Name) == state.UnescapeSourceNameWithoutNode(d.Name)
		})
	}
	deleted := func(o *state.Backup) []state.BackupData {
		return slices.DeleteFunc(slices.Clone(o.Data), func(d state.BackupData) bool {
			isData := d.Found && !d.Missing && d.Kind != state.DataImage
			if !isData || isListed(d) {
				return true
			}
			return p.Cluster.Durability.IsDisposableInBackup(d) || p.Cluster.Locator.PresenceOnHosts(o, d) != state.Absent
		})
	}
	older := p.finder.newestBackupBefore(b, func(o *state.Backup) bool { return len(deleted(o)) > 0 })
	if older == nil || len(p.EarlierDeletionTasks) > 0 {
		return
	}
	for _, d := range deleted(older.Backup) {
		ids = append(ids, d.ID())
	}
	excluded := lists.Filter(ids, func(id string) bool { return state.AnyPatternMatchesID(p.In.Exclude, id) })
	ids = lists.Filter(ids, func(id string) bool { return !slices.Contains(excluded, id) })
	if len(ids) == 0 {
		return
	}
	restore := cmdline.PlanRestore(older.Backup.ID, selection.SelectAllMissingParts).Excluding(excluded...)
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
		Code: diag.OlderHoldsData,
		Text: fmt.Sprintf("%s %s already missing when backup %s was made, and %s not restored.", words.Few(ids, 8),
			words.Plural(len(ids), "was", "were"), b.ID, words.Plural(len(ids), "is", "are")),
		Remedy: "If you need that data: " + p.OfferLostData(restore, ids...),
	})
}

// CandidateOf returns the manifest and the repository of the backup that parts was decrypted from.
func (p *Search) CandidateOf(parts *state.Parts) *lineage.Candidate {
	backups := p.Cluster.Observed.Repository(parts.Repository).Backups
	at := slices.IndexFunc(backups, func(b state.Backup) bool { return b.ID == parts.Backup })
	return &lineage.Candidate{Backup: &backups[at], Repository: parts.Repository}
}

// OpenBackup returns the decrypted content of a backup. If the backup has not been decrypted yet, Opened requests that
// in Plan.Opens, and returns nil and an unmet goal. If decrypting or comparing it failed, Opened returns both the
// content, which describes the problem, and an unmet goal.
func (p *Search) OpenBackup(goal cluster.Goal, c *lineage.Candidate) (*state.Parts, *cluster.Unmet) {
	parts := p.Cluster.Observed.PartsOf(c.Repository, c.Backup.ID)
	switch {
	case parts == nil:
		p.Plan.Opens = &document.BackupAt{Repository: c.Repository, ID: c.Backup.ID}
		return nil, &cluster.Unmet{
			Code:   diag.PartUnfit,
			About:  goal,
			Reason: "Backup " + c.Backup.ID + " was not opened, so its content can't be compared with the running swarm.",
			Remedy: "Plan without -state, on a machine that can reach the hosts.",
		}
	case parts.Problem != nil:
		return parts, &cluster.Unmet{
			Code:  diag.BackupUnfit,
			About: goal,
			Reason: words.Sentence(fmt.Sprintf("Backup %s could not be compared with the running swarm: %s",
				c.Backup.ID, parts.Problem.Text)),
			Remedy: words.Sentence(cmp.Or(parts.Problem.Remedy, diag.Remedy(diag.BackupUnfit))),
		}
	}
	return parts, nil
}

// unknownPartsGoal returns the unmet goal for names in -only that match nothing in a backup, and suggests the most
// similar name. It returns nil if there are no such names.
func (p *Search) unknownPartsGoal(goal cluster.Goal, parts *state.Parts, unknown []string) *cluster.Unmet {
	if len(unknown) == 0 {
		return nil
	}
	held := selection.SelectablePartNames(p.CandidateOf(parts).Backup)
	for _, s := range parts.Held {
		if slices.Contains(selection.ObjectKindsInDependencyOrder, s.Kind) {
			held = append(held, selection.SelectorsOfSwarmObject(s)...)
		}
	}
	remedy := words.DidYouMean(selection.PartNameWithoutRename(unknown[0]), lists.SortedUnique(held),
		"To see what a backup holds: requeen backup show")
	return &cluster.Unmet{
		Code:   diag.PartUnfit,
		About:  goal,
		Reason: fmt.Sprintf("Backup %s does not hold %s. Nothing is changed.", parts.Backup, words.List(unknown)),
		Remedy: remedy,
	}
}

// ApplicationsInBackup returns the sorted names of the applications that a backup covers. A partial backup also contains
// the specs of other applications, which are not returned.
func ApplicationsInBackup(parts *state.Parts, b *state.Backup) []string {
	names := lists.Map(lists.Filter(parts.Held, selection.IsService), selection.ApplicationNameOf)
	for _, c := range b.Containers {
		names = append(names, c.Application)
	}
	return lists.Filter(lists.SortedUnique(names), func(name string) bool { return state.IncludesApplication(b.Only, name) })
}

// CheckApplicationsInBackup returns an unmet goal if an application.NAME pattern in -only matches no application of the
// backup, and nil otherwise.
func (p *Search) CheckApplicationsInBackup(goal cluster.Goal, parts *state.Parts, b *state.Backup) *cluster.Unmet {
	held := ApplicationsInBackup(parts, b)
	unknown := lists.Filter(p.In.Only, func(part string) bool {
		return selection.IsApplicationSelector(part) && !slices.ContainsFunc(held, func(name string) bool {
			return state.AnyPatternMatchesID([]string{part}, selection.ApplicationPrefix+name)
		})
	})
	if len(unknown) == 0 {
		return nil
	}
	has := "It has no application at all."
	if len(held) > 0 {
		has = "It has " + words.Few(held, selection.MaxApplicationsInMessage) + "."
	}
	remedy := words.DidYouMean(unknown[0], state.ApplicationIDs(held),
		"Name one of those applications, or another backup: requeen backup list")
	return &cluster.Unmet{
		Code:   diag.PartUnfit,
		About:  goal,
		Reason: fmt.Sprintf("Backup %s does not hold %s. %s", parts.Backup, words.List(unknown), has),
		Remedy: remedy,
	}
}
