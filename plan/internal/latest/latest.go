// Package latest resolves the backup that a restore refers to: by its ID, by a time, or as the latest backup that has
// the requested parts. The package adds warnings and unmet goals to a plan, but no steps.
package latest

import (
	"cmp"
	"fmt"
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
	"github.com/requeen/requeen/schema"
)

// Finder chooses the backup to restore, using only the backups' manifests.
type Finder struct {
	*draft.Draft
	selector       lineage.Selector
	sourceSelector lineage.Selector // sourceSelector selects backups for single sources, regardless of -only.
	lastChoice     lineage.Choice   // lastChoice is the result of the most recent search for "latest".
	timeRequest    timeRequest
	requestsAllWAL bool // requestsAllWAL is set if -restore ends with +wal.
	// requestedDatabases maps a source's ID to the services in that source whose databases -only names.
	requestedDatabases map[string][]string
	// requestedNodes maps a source's plain ID to the node that -only named with it as NAME@NODE.
	requestedNodes map[string]string
}

// NewFinder returns the Finder of a draft. It rewrites the draft's input: Restore loses its +wal, a time in it becomes
// a backup's ID, and the databases in Only and Exclude become the sources that hold them.
func NewFinder(d *draft.Draft) *Finder {
	p := &Finder{Draft: d, selector: d.Cluster.History.LatestSelector(d.Cluster.History.ObservedRepositories(), d.In.Now)}
	p.sourceSelector = p.selector.ForSingleSources()
	p.In.Restore, p.requestsAllWAL = cmdline.CutWAL(p.In.Restore)
	p.limitSearchToRequestedTime()
	p.dropRedundantNodeSuffixes()
	only, exclude := p.In.Only, p.In.Exclude
	p.In.Only, p.requestedDatabases = p.withDatabaseSources(p.In.Only)
	p.In.Exclude, _ = p.withDatabaseSources(p.In.Exclude)
	p.selector.PartialBackupFilter = func(b *state.Backup) bool { return b.HoldsParts(p.requestedPartNamesIn(b)) }
	// Like a recovery, a copy wants the original's newest state, and has no loss to undo.
	if p.In.Restore == "latest" && !p.FlagsSelectPart(selection.PartSwarm) && p.In.Config.Capabilities().OwnsHistory {
		p.selector.PostRestoreBackupFilter = p.requestsOnlyRestoredParts
	}
	p.resolveTimeToBackupID()
	p.selectNestedSources(only, exclude)
	return p
}

// selectLatest returns the backup that s selects, and records the search in p.lastChoice. It returns nil and a reason if the
// choice is ambiguous or a newer backup is unreadable, and nil and "" if no backup matches.
func (p *Finder) selectLatest(s lineage.Selector, wants ...lineage.BackupPredicate) (c *lineage.Candidate, why string) {
	return p.recordChoice(s.SelectLatest(wants...))
}

// recordChoice is selectLatest for a finished search.
func (p *Finder) recordChoice(choice lineage.Choice) (c *lineage.Candidate, why string) {
	p.lastChoice = choice
	c, unread := p.lastChoice.Latest, p.lastChoice.NewerUnreadable
	switch {
	case p.lastChoice.IsAmbiguous():
		return nil, p.lastChoice.DescribeAmbiguity()
	case c != nil && unread != nil:
		return nil, fmt.Sprintf("the newest backup, %s in repository %q, can't be read now: "+
			"%s. To restore the older %s anyway: %s",
			unread.Backup.ID, unread.Repository, words.Clause(unread.Backup.Problem.Text),
			c.Backup.ID, p.RestoreCommand(c.Backup.ID, p.In.Onto))
	}
	return c, ""
}

// NewestBackup returns the latest backup of the whole swarm, or nil and the reason why there is none. It adds a warning
// for each damaged backup. withSafety also admits the safety copies that runs make before a change. Those are useful if
// nothing else is left of the swarm's state, but a user who asks for "latest" does not mean the copy that an
// interrupted run has just saved.
func (p *Finder) NewestBackup(withSafety bool) (*lineage.Candidate, string) {
	isDamaged := func(b *state.Backup) bool { return b.Opening != nil && b.Opening.Damaged }
	s := p.selector
	s.AcceptsSafetyCopies = withSafety
	opens := func(b *state.Backup) bool { return !isDamaged(b) }
	best, refusal := p.selectLatest(s, opens)
	if best == nil && refusal == "" {
		s.AcceptsDamaged = true
		best, refusal = p.selectLatest(s, opens)
	}
	why := "no readable repository has a backup of this cluster"
	for _, r := range p.Cluster.History.ObservedRepositories() {
		if r.Looked != state.Present {
			why = fmt.Sprintf("repository %q can't be read now", r.Name)
		}
		for i := range r.Backups {
			if b := &r.Backups[i]; isDamaged(b) {
				p.AddHazard(diag.BackupDamaged, 0, "", "Backup %s in repository %q is damaged and can't be restored: %s",
					b.ID, r.Name, words.Clause(b.Opening.Problem.Text))
			}
		}
	}
	if len(p.lastChoice.NewerSkipped) > 0 {
		b := p.lastChoice.NewerSkipped[0].Backup
		why = "backup " + b.ID + " can't be used: " + cmp.Or(lineage.ReasonUnusableAsLatest(b, p.In.Now),
			"it is from another branch of the swarm's history")
		if isDamaged(b) {
			why = fmt.Sprintf("backup %s in repository %q can't be restored: %s", b.ID,
				p.lastChoice.NewerSkipped[0].Repository, words.Clause(b.Opening.Problem.Text))
		}
	}
	return p.CompletedUsableCopy(best), cmp.Or(refusal, why)
}

// NewestUsable returns the newest usable regular or quick backup on the swarm's branch of history that satisfies has,
// or nil. The backup may be partial.
func (p *Finder) NewestUsable(has lineage.BackupPredicate) *lineage.Candidate {
	return p.selector.AcceptingPartialBackups().NewestOnLikeliestBranch(func(b *state.Backup) bool { return isRegularOrQuick(b) && has(b) })
}

// NoBackupGoal returns the unmet goal for a restore whose backup was not found, or for which "latest" is ambiguous.
func (p *Finder) NoBackupGoal(goal cluster.Goal, why string) cluster.Unmet {
	remedy := "To see the existing backups: requeen backup list"
	if p.lastChoice.IsAmbiguous() {
		var commands []string
		for _, o := range p.lastChoice.OnOtherBranches {
			commands = append(commands, p.RestoreCommand(o.Backup.ID, p.In.Onto))
		}
		remedy = "Name the backup of the real swarm: " + strings.Join(commands, ", or ")
	}
	return cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: words.Capital(words.Sentence(why)), Remedy: remedy}
}

// OtherBranchNote returns text, to be appended to a sentence, about a backup from another branch of the swarm's history
// that "latest" has skipped. It returns "" if there is no such backup.
func (p *Finder) OtherBranchNote() string {
	if p.lastChoice.Latest == nil || len(p.lastChoice.OnOtherBranches) == 0 {
		return ""
	}
	other := p.lastChoice.OnOtherBranches[0].Backup
	return fmt.Sprintf(". Backup %s (%s old) is from another branch of the swarm's history, "+
		"for example from a test recovery on other machines. To restore that backup instead: %s",
		other.ID, words.Span(p.In.Now.Sub(other.TakenAt)), p.RestoreCommand(other.ID, p.In.Onto))
}

// WarnOfOtherBranch warns that the plan uses b although another branch of the swarm's history has backups too. other is the
// result of OtherBranchNote, and nothing is added if it is "". The warning is for plans that replace nothing.
func (p *Finder) WarnOfOtherBranch(b *state.Backup, other string) {
	if other == "" {
		return
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
		Code: diag.OlderHoldsData,
		Text: words.Sentence(fmt.Sprintf("Uses backup %s (%s old)%s", b.ID,
			words.Span(p.In.Now.Sub(b.TakenAt)), other)),
		Remedy: "Check that this backup was made from the real swarm before you apply the plan: " +
			"requeen backup show -verbose " + b.ID,
	})
}

// RequestedBackup returns the backup that -restore and -only refer to, or nil and the reason why there is none.
func (p *Finder) RequestedBackup() (*lineage.Candidate, string) {
	if p.In.Restore == "latest" && slices.ContainsFunc(p.In.Only, selection.IsApplicationSelector) {
		return p.latestForRollback()
	}
	if sources := p.sourcesRequestedFromLatest(); len(sources) > 0 {
		if c, why := p.latestWithSources(lists.Map(sources, p.containingSourceID)); c != nil || why != "" {
			return c, why
		}
	}
	if p.In.Restore == "latest" {
		return p.latestWithRequestedData()
	}
	return p.BackupByID(p.In.Restore)
}

// expandBackupID expands an abbreviated backup ID, which may be the start or the end of the full ID. It returns typed
// unchanged if no backup matches, and "" with a reason if several do.
func (p *Finder) expandBackupID(typed string) (id, why string) {
	var matches []string
	for _, r := range p.Cluster.History.ObservedRepositories() {
		for _, b := range r.Backups {
			if b.ID == typed {
				return typed, ""
			}
			if state.NamesBackup(typed, b.ID) && !slices.Contains(matches, b.ID) {
				matches = append(matches, b.ID)
			}
		}
	}
	switch len(matches) {
	case 0:
		return typed, ""
	case 1:
		return matches[0], ""
	}
	slices.Sort(matches)
	return "", fmt.Sprintf("%q matches %d backups: %s. Type more of the ID", typed, len(matches), words.Some(matches))
}

// BackupByID returns the readable backup of this cluster that has a full or abbreviated ID, from any epoch. Otherwise
// it returns nil and the reason.
func (p *Finder) BackupByID(typed string) (*lineage.Candidate, string) {
	id, why := p.expandBackupID(typed)
	if why != "" {
		return nil, why
	}
	return p.BackupByFullID(id)
}

// BackupByFullID returns the readable backup of this cluster that has exactly this ID, with its missing sources filled in
// from earlier backups. Otherwise it returns nil and the reason.
func (p *Finder) BackupByFullID(id string) (*lineage.Candidate, string) {
	why := "no readable repository has backup " + id
	for _, r := range p.Cluster.History.ObservedRepositories() {
		for i := range r.Backups {
			b := &r.Backups[i]
			switch {
			case b.ID != id:
			case b.Problem != nil:
				why = "backup " + id + " can't be used: " + b.Problem.Text
			case p.isOfOtherCluster(b):
				return nil, "backup " + id + " belongs to another cluster"
			default:
				return p.FillGapsFromOtherBackups(p.UsableCopy(&lineage.Candidate{Backup: b, Repository: r.Name}),
					p.timeRequest.argument != ""), ""
			}
		}
	}
	return nil, why
}

// isOfOtherCluster reports whether a backup has another cluster name, or another swarm ID than the known one.
func (p *Finder) isOfOtherCluster(b *state.Backup) bool {
	if b.Cluster != p.Cluster.Declared.Cluster.Name {
		return true
	}
	swarmID := p.Cluster.Membership.Identity.ID
	return swarmID != "" && b.SwarmID != swarmID
}

// CompletedUsableCopy returns the backup c from the first repository that it can be restored from, with its missing or unusable
// sources filled in from other backups. It returns nil if c is nil.
func (p *Finder) CompletedUsableCopy(c *lineage.Candidate) *lineage.Candidate {
	if c == nil {
		return nil
	}
	return p.FillGapsFromOtherBackups(p.UsableCopy(c), p.ChoosesBackupAutomatically())
}

// UsableCopy returns the backup c from the first repository, in the order of copies, that it can be restored from. It
// returns c itself if no repository has a usable copy.
func (p *Finder) UsableCopy(c *lineage.Candidate) *lineage.Candidate {
	for _, r := range p.Cluster.History.ObservedRepositories() {
		if b := p.CopyInRepository(r, c.Backup); b != nil && p.UnusableCopyReason(r, b) == "" {
			return &lineage.Candidate{Backup: b, Repository: r.Name}
		}
	}
	return c
}

// CopyInRepository returns the manifest that repository r has of a backup, or nil if r does not have the backup or could not be
// read.
func (p *Finder) CopyInRepository(r *state.Repository, backup *state.Backup) *state.Backup {
	if r == nil || r.Looked != state.Present {
		return nil
	}
	for i := range r.Backups {
		if b := &r.Backups[i]; b.ID == backup.ID && (b.SwarmID == backup.SwarmID || b.SwarmID == "") {
			return b
		}
	}
	return nil
}

// UnusableCopyReason returns the reason why repository r's copy of a backup should not be restored if another repository has a
// usable copy. It returns "" if the copy is usable.
func (p *Finder) UnusableCopyReason(r *state.Repository, b *state.Backup) string {
	if fault := lineage.ReasonUnusableAsLatest(b, p.In.Now); fault != "" {
		return fault
	}
	if o := b.Opening; o != nil && o.Problem != nil && (o.Damaged || o.Problem.Code == "") {
		return "it can't be opened: " + words.Clause(o.Problem.Text)
	}
	if cfg := p.Cluster.Declared.Repository(r.Name); cfg == nil || LacksIdentity(cfg) && !b.PlainStored {
		return "the repository has no identity"
	}
	return ""
}

// RefuseIfClockIsBehind reports whether this machine's clock is behind the clocks of all reachable hosts and some backups
// therefore appear to be from the future. If so, it records goal as unmet, because "latest" would resolve to an older
// backup.
func (p *Finder) RefuseIfClockIsBehind(goal cluster.Goal) bool {
	if !slices.ContainsFunc(p.Cluster.History.ReadableManifestsOfSwarm(),
		func(b state.Backup) bool { return b.TakenAt.After(p.In.Now.Add(cluster.MaxSkew)) }) {
		return false
	}
	var least time.Duration
	for _, n := range p.Cluster.Membership.Nodes {
		skew := n.Host.ClockSkew
		switch {
		case n.Host.Looked != state.Present:
		case skew <= cluster.MaxSkew:
			return false
		case least == 0 || skew < least:
			least = skew
		}
	}
	if least == 0 {
		return false
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:  diag.ClockSkew,
		About: goal,
		Reason: fmt.Sprintf("This machine's clock is %s behind those of the hosts. "+
			"The newest backups seem to be from the future, so they can't be used.", words.Span(least)),
		Remedy: "Set this machine's clock (NTP), then plan again.",
	})
	return true
}

// UnreadRepositoriesNote returns text, to be appended to a sentence, that names the repositories that could not be read and
// may hold a newer backup, such as a NAS that is not up yet. It returns "" if all repositories were read.
func (p *Finder) UnreadRepositoriesNote() string {
	var names []string
	for _, r := range p.Cluster.Observed.Repositories {
		if r.Looked != state.Present {
			names = append(names, fmt.Sprintf("%q", r.Name))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(". A newer backup may be in %s %s, which can't be read now",
		words.Plural(len(names), "repository", "repositories"), words.List(names))
}

// IdentityFileProblem returns a sentence on why this machine's identity file can't decrypt a backup, or "" if no such problem
// is known.
func (p *Finder) IdentityFileProblem(c *lineage.Candidate) string {
	why := p.In.Here.CannotDecrypt[c.Repository]
	if why == "" || c.Backup.PlainStored {
		return ""
	}
	return words.Sentence(fmt.Sprintf("Backup %s can't be decrypted on this machine: %s", c.Backup.ID, why))
}

// DecryptionProblem returns a sentence on why this machine can't decrypt a backup: the repository has no identity, or the
// identity file is unusable. It returns "" if no such problem is known.
func (p *Finder) DecryptionProblem(c *lineage.Candidate) string {
	if repo := p.Cluster.Declared.Repository(c.Repository); repo != nil && !repo.Plaintext && repo.Identity == "" {
		return fmt.Sprintf("Repository %q has no identity, and its backups can't be decrypted without one.", c.Repository)
	}
	return p.IdentityFileProblem(c)
}

// MissingIdentityMessage returns a sentence on why this machine could not decrypt a new backup in a repository. It returns ""
// if the machine could, or if that is not known.
func (p *Finder) MissingIdentityMessage(repository string) string {
	switch repo, why := p.Cluster.Declared.Repository(repository), p.In.Here.CannotDecrypt[repository]; {
	case !p.In.Here.Known || repo == nil || repo.Plaintext:
	case repo.Identity == "":
		return fmt.Sprintf("Repository %q has no identity on this machine.", repository)
	case why != "":
		return words.Sentence(fmt.Sprintf("The identity of repository %q can't be used: %s", repository, why))
	}
	return ""
}

// ProvideIdentityRemedy is the remedy for a backup that this machine can't decrypt.
const ProvideIdentityRemedy = "Put the identity file on this machine, " +
	"and set identity in the repository block to its path. Then plan again."

// RestoreCommand returns the plan command that repeats the current +wal, -only and -exclude with another backup. onto is
// the value of -onto, or "" to omit that flag.
func (p *Finder) RestoreCommand(backup, onto string) string {
	if p.requestsAllWAL {
		backup = cmdline.WithWAL(backup)
	}
	return p.Offer(cmdline.PlanRestore(backup, p.In.Only...).Excluding(p.In.Exclude...).OntoNode(onto))
}

// LacksIdentity reports whether a repository is encrypted and has no identity, so that requeen can't decrypt its backups.
func LacksIdentity(r *schema.Repository) bool { return r.Identity == "" && !r.Plaintext }

// IsAmbiguous reports whether the last search for the latest backup found several branches to choose from.
func (p *Finder) IsAmbiguous() bool { return p.lastChoice.IsAmbiguous() }

// IsBeforeTimeLimit reports whether a backup was made before the restore's time limit, or there is no limit. The limit
// is the time in -restore, or the time at which the requested parts were deleted.
func (p *Finder) IsBeforeTimeLimit(b *state.Backup) bool {
	return p.timeRequest.before.IsZero() || b.Taken().Before(p.timeRequest.before)
}

// AllBackups returns the backups that the selector considers, newest first, including partial and unusable ones. It
// omits those that the selector rules out by their kind, such as undo backups and, by default, safety copies.
func (p *Finder) AllBackups() []lineage.Candidate {
	return p.selector.AcceptingPartialBackups().SelectLatest().NewerSkipped
}

// ChoosesBackupAutomatically reports whether requeen chooses the backup itself, because the user has not named one by
// its ID.
func (p *Finder) ChoosesBackupAutomatically() bool {
	return p.In.Restore == "" || p.In.Restore == "latest" || p.timeRequest.argument != ""
}

// IsFullApplicationBackup reports whether b is a complete backup from a block that backs up applications.
func (p *Finder) IsFullApplicationBackup(b *state.Backup) bool {
	block := p.Cluster.Declared.Backup(b.Backup)
	return block != nil && block.Applications != nil && !b.IsPartial()
}
