// Package latest finds the backup that a restore means: by its ID, by a time, or as the latest one with the parts
// that are asked for. It adds no step.
package latest

import (
	"cmp"
	"fmt"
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
	"github.com/requeen/requeen/schema"
)

// Finder chooses among the backups by their manifests.
type Finder struct {
	*draft.Draft
	selector lineage.Selector
	sources  lineage.Selector // for single sources, whatever -only asks for
	choice   lineage.Choice   // the last answer to "latest"
	timed    timed
	// askedDatabases are the services whose databases -only names, by the sources that hold them.
	askedDatabases map[string][]string
	// askedNodes are the nodes that -only has named with the home's copy of a source, by the source's plain ID.
	askedNodes map[string]string
}

// NewFinder returns the Finder of a draft. In the draft's input it puts a backup's ID in place of a time, and sources
// in place of databases.
func NewFinder(d *draft.Draft) *Finder {
	p := &Finder{Draft: d, selector: d.Cluster.History.Selector(d.Cluster.History.ObservedRepositories(), d.In.Now)}
	p.sources = p.selector.ForSources()
	p.limitToTime()
	p.resolveHomeNames()
	only, exclude := p.In.Only, p.In.Exclude
	p.In.Only, p.askedDatabases = p.withDatabaseSources(p.In.Only)
	p.In.Exclude, _ = p.withDatabaseSources(p.In.Exclude)
	p.selector.Partial = func(b *state.Backup) bool { return b.HoldsParts(p.partsAskedOf(b)) }
	if p.In.Restore == "latest" && !p.WantsPart(selection.PartSwarm) {
		p.selector.AfterRestore = p.asksOnlyForRestored
	}
	p.resolveTime()
	p.selectNestedSources(only, exclude)
	return p
}

// latest asks the selector for the backup to restore. why is set where it refuses to choose.
func (p *Finder) latest(s lineage.Selector, wants ...lineage.Want) (c *lineage.Candidate, why string) {
	p.choice = s.Select(wants...)
	c, unread := p.choice.Latest, p.choice.Unread
	switch {
	case p.choice.IsAmbiguous():
		return nil, p.choice.Ambiguity()
	case c != nil && unread != nil:
		return nil, fmt.Sprintf("the newest backup, %s in repository %q, can't be read now: %s. To restore the older %s anyway: %s",
			unread.Backup.ID, unread.Repository, words.Clause(unread.Backup.Problem.Text), c.Backup.ID, p.Command(c.Backup.ID, p.In.Onto))
	}
	return c, ""
}

// NewestBackup returns the latest backup of the whole swarm, or why there is none. A safety copy serves where
// nothing else is left of the state; who asks for latest does not mean what an interrupted run has just saved.
func (p *Finder) NewestBackup(withSafety bool) (*lineage.Candidate, string) {
	isDamaged := func(b *state.Backup) bool { return b.Opening != nil && b.Opening.Damaged }
	s := p.selector
	s.WithSafety = withSafety
	opens := func(b *state.Backup) bool { return !isDamaged(b) }
	best, refusal := p.latest(s, opens)
	if best == nil && refusal == "" {
		s.WithDamaged = true
		best, refusal = p.latest(s, opens)
	}
	why := "no repository that could be read has a backup of it"
	for _, r := range p.Cluster.History.ObservedRepositories() {
		if r.Looked != state.Present {
			why = "repository " + r.Name + " can't be read now"
		}
		for i := range r.Backups {
			if b := &r.Backups[i]; isDamaged(b) {
				p.Hazard(diag.BackupDamaged, 0, "", "Backup %s in repository %q is damaged and can't be restored: %s", b.ID, r.Name, words.Clause(b.Opening.Problem.Text))
			}
		}
	}
	if len(p.choice.Newer) > 0 {
		b := p.choice.Newer[0].Backup
		why = "backup " + b.ID + " can't be used: " + cmp.Or(lineage.Fault(b, p.In.Now), "it is from another branch of the swarm")
		if isDamaged(b) {
			why = fmt.Sprintf("backup %s in repository %q can't be restored: %s", b.ID, p.choice.Newer[0].Repository, words.Clause(b.Opening.Problem.Text))
		}
	}
	return p.FirstCopy(best), cmp.Or(refusal, why)
}

// NewestUsable returns the newest backup of a block on the swarm's branch that has something, or nil. It may be partial.
func (p *Finder) NewestUsable(has lineage.Want) *lineage.Candidate {
	return p.selector.WithPartial().Likeliest(func(b *state.Backup) bool { return isOfBlock(b) && has(b) })
}

// NoBackup is the refusal where the backup that is asked for was not found, or latest is ambiguous.
func (p *Finder) NoBackup(goal cluster.Goal, why string) cluster.Unmet {
	remedy := "To see the existing backups: requeen backup list"
	if p.choice.IsAmbiguous() {
		var commands []string
		for _, o := range p.choice.Others {
			commands = append(commands, p.Command(o.Backup.ID, p.In.Onto))
		}
		remedy = "Name the backup of the real swarm: " + strings.Join(commands, ", or ")
	}
	return cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: words.Capital(words.Sentence(why)), Remedy: remedy}
}

// OtherBranch returns sentences about a backup of another branch that latest has passed over, or "".
func (p *Finder) OtherBranch() string {
	if p.choice.Latest == nil || len(p.choice.Others) == 0 {
		return ""
	}
	other := p.choice.Others[0].Backup
	return fmt.Sprintf(". Backup %s (%s old) is from another branch of the swarm, as after a trial on other machines. To restore that instead: %s",
		other.ID, words.Span(p.In.Now.Sub(other.TakenAt)), p.Command(other.ID, p.In.Onto))
}

// UsesOneBranch reports what otherBranch has found, in a plan that replaces nothing.
func (p *Finder) UsesOneBranch(b *state.Backup, other string) {
	if other == "" {
		return
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
		Text:   words.Sentence(fmt.Sprintf("Uses backup %s (%s old)%s", b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), other)),
		Remedy: "Check that this backup is of the real swarm before you apply the plan: requeen backup show -verbose " + b.ID})
}

// AskedBackup is the backup that the operator asks for.
func (p *Finder) AskedBackup() (*lineage.Candidate, string) {
	if p.In.Restore == "latest" && slices.ContainsFunc(p.In.Only, selection.IsApplication) {
		return p.latestOfApplications()
	}
	if sources := p.latestData(); len(sources) > 0 {
		if c, why := p.latestHolding(lists.Map(sources, p.storedID)); c != nil || why != "" {
			return c, why
		}
	}
	if p.In.Restore == "latest" {
		return p.latestWithNamedData()
	}
	return p.BackupByID(p.In.Restore)
}

// wholeID is the ID of the backup that begins or ends as was typed, or why none is meant.
func (p *Finder) wholeID(typed string) (id, why string) {
	var fit []string
	for _, r := range p.Cluster.History.ObservedRepositories() {
		for _, b := range r.Backups {
			if b.ID == typed {
				return typed, ""
			}
			if state.NamesBackup(typed, b.ID) && !slices.Contains(fit, b.ID) {
				fit = append(fit, b.ID)
			}
		}
	}
	switch len(fit) {
	case 0:
		return typed, ""
	case 1:
		return fit[0], ""
	}
	slices.Sort(fit)
	return "", fmt.Sprintf("%q fits %d backups: %s. Type more of the ID", typed, len(fit), words.Some(fit))
}

// BackupByID finds a backup of this cluster that can be read, whatever its epoch.
func (p *Finder) BackupByID(typed string) (*lineage.Candidate, string) {
	id, why := p.wholeID(typed)
	if why != "" {
		return nil, why
	}
	return p.BackupNamed(id)
}

func (p *Finder) BackupNamed(id string) (*lineage.Candidate, string) {
	why := "no repository that could be read has backup " + id
	for _, r := range p.Cluster.History.ObservedRepositories() {
		for i := range r.Backups {
			b := &r.Backups[i]
			switch {
			case b.ID != id:
			case b.Problem != nil:
				why = "backup " + id + " can't be used: " + b.Problem.Text
			case b.Cluster != p.Cluster.Declared.Cluster.Name || p.Cluster.Membership.Identity.ID != "" && b.SwarmID != p.Cluster.Membership.Identity.ID:
				return nil, "backup " + id + " belongs to another cluster"
			default:
				return p.Completed(p.UsableCopy(&lineage.Candidate{Backup: b, Repository: r.Name}), p.timed.typed != ""), ""
			}
		}
	}
	return nil, why
}

// FirstCopy is the first repository, in the order of copies, from which a backup can
// be restored; c itself where none of the others serves better. The backup is completed.
func (p *Finder) FirstCopy(c *lineage.Candidate) *lineage.Candidate {
	if c == nil {
		return nil
	}
	return p.Completed(p.UsableCopy(c), p.MeansLatest())
}

func (p *Finder) UsableCopy(c *lineage.Candidate) *lineage.Candidate {
	for _, r := range p.Cluster.History.ObservedRepositories() {
		if b := p.CopyIn(r, c.Backup); b != nil && p.CopyFault(r, b) == "" {
			return &lineage.Candidate{Backup: b, Repository: r.Name}
		}
	}
	return c
}

// CopyIn is what a repository holds of the same backup, nil where it does not.
func (p *Finder) CopyIn(r *state.Repository, of *state.Backup) *state.Backup {
	for i := range r.Backups {
		if b := &r.Backups[i]; r.Looked == state.Present && b.ID == of.ID && (b.SwarmID == of.SwarmID || b.SwarmID == "") {
			return b
		}
	}
	return nil
}

// CopyFault says why a backup is not restored from a repository while another one
// serves, "" where it is.
func (p *Finder) CopyFault(r *state.Repository, b *state.Backup) string {
	if fault := lineage.Fault(b, p.In.Now); fault != "" {
		return fault
	}
	if o := b.Opening; o != nil && o.Problem != nil && (o.Damaged || o.Problem.Code == "") {
		return "it can't be opened: " + words.Clause(o.Problem.Text)
	}
	if cfg := p.Cluster.Declared.Repository(r.Name); cfg == nil || NeverOpened(cfg) && !b.PlainStored {
		return "it has no identity"
	}
	return ""
}

// RefusesClock says so where the clocks of all hosts are ahead of the one here, and tells whether that
// is so and backups seem to be of the future for it: an older one would be taken for the latest.
func (p *Finder) RefusesClock(goal cluster.Goal) bool {
	if !slices.ContainsFunc(p.Cluster.History.Manifests(), func(b state.Backup) bool { return b.TakenAt.After(p.In.Now.Add(cluster.MaxSkew)) }) {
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
	p.Unmet(cluster.Unmet{Code: diag.ClockSkew, About: goal,
		Reason: fmt.Sprintf("This machine's clock is %s behind those of the hosts. The newest backups seem to be from the future, so they can't be used.", words.Span(least)),
		Remedy: "Set this machine's clock (NTP), then plan again."})
	return true
}

// UnseenRepositories names those that may hold a newer backup than the one that is restored, for
// nobody could look, as at a NAS that is not up yet; "" where there is none.
func (p *Finder) UnseenRepositories() string {
	var names []string
	for _, r := range p.Cluster.Observed.Repositories {
		if r.Looked != state.Present {
			names = append(names, r.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(". A newer backup may be in %s, which can't be read now", words.List(names))
}

// IdentityLack says why this machine's identity file can't decrypt a backup, "" where nothing of the kind is known.
func (p *Finder) IdentityLack(c *lineage.Candidate) string {
	why := p.In.Here.CannotDecrypt[c.Repository]
	if why == "" || c.Backup.PlainStored {
		return ""
	}
	return words.Sentence(fmt.Sprintf("Backup %s can't be decrypted here: %s", c.Backup.ID, why))
}

// Unreadable says why a backup can't be decrypted here, "" where it can.
func (p *Finder) Unreadable(c *lineage.Candidate) string {
	if repo := p.Cluster.Declared.Repository(c.Repository); repo != nil && !repo.Plaintext && repo.Identity == "" {
		return fmt.Sprintf("Repository %q has no identity, and its backups can't be decrypted without one.", c.Repository)
	}
	return p.IdentityLack(c)
}

// MissingIdentity says why this machine could not decrypt a new backup of a repository, "" if it could or that is not known.
func (p *Finder) MissingIdentity(repository string) string {
	switch repo, why := p.Cluster.Declared.Repository(repository), p.In.Here.CannotDecrypt[repository]; {
	case !p.In.Here.Known || repo == nil || repo.Plaintext:
	case repo.Identity == "":
		return fmt.Sprintf("Repository %q has no identity here.", repository)
	case why != "":
		return words.Sentence(fmt.Sprintf("The identity of repository %q can't be used: %s", repository, why))
	}
	return ""
}

// ProvideIdentity is the remedy if a backup can't be decrypted here.
const ProvideIdentity = "Put the identity file on this machine, and name it in identity of the repository block. Then plan again."

// Command restores the parts that are asked for out of another backup, or on another manager.
func (p *Finder) Command(backup, onto string) string {
	command := "requeen plan -restore=" + backup
	if onto != "" {
		command += " -onto=" + onto
	}
	if len(p.In.Only) > 0 {
		command += selection.Flags("only", p.In.Only)
	}
	if len(p.In.Exclude) > 0 {
		command += selection.Flags("exclude", p.In.Exclude)
	}
	return command
}

func NeverOpened(r *schema.Repository) bool { return r.Identity == "" && !r.Plaintext }

// IsAmbiguous reports whether the last search for the latest backup found several branches to choose from.
func (p *Finder) IsAmbiguous() bool { return p.choice.IsAmbiguous() }

// timed is a restore of the backup that a time names.
type timed struct {
	typed   string
	before  time.Time
	meaning string // for the end of the summary
	refusal *cluster.Unmet
}

// Admits reports whether a backup is from before the named time, or from before the loss of the parts that are asked for.
func (p *Finder) Admits(b *state.Backup) bool {
	return p.timed.before.IsZero() || b.Taken().Before(p.timed.before)
}

// All returns all backups, also the partial and the unusable ones.
func (p *Finder) All() []lineage.Candidate { return p.selector.WithPartial().Select().Newer }

// MeansLatest reports whether requeen chooses the backup: nobody has named one by its ID.
func (p *Finder) MeansLatest() bool {
	return p.In.Restore == "" || p.In.Restore == "latest" || p.timed.typed != ""
}

// limitToTime makes a time in Restore mean latest, among the backups before that time.
func (p *Finder) limitToTime() {
	if before, isTime := state.TimeNamed(p.In.Restore, p.In.Now.In(cmp.Or(p.In.Zone, time.UTC))); isTime {
		p.timed = timed{typed: p.In.Restore, before: before}
		p.In.Restore, p.selector.Before = "latest", before
	}
}

// resolveTime puts that backup's ID in Restore, so that the rest of the planner need not search by time.
func (p *Finder) resolveTime() {
	if p.timed.typed == "" {
		return
	}
	before := p.timed.before
	c, why := p.AskedBackup()
	p.selector.Before = time.Time{}
	if c != nil {
		p.In.Restore = c.Backup.ID
		p.timed.meaning = fmt.Sprintf("; %s means backup %s of %s", words.Argument(p.timed.typed), c.Backup.ID, words.LocalTime(c.Backup.TakenAt.In(before.Location())))
		return
	}
	if len(p.choice.Newer) == 0 && !p.choice.IsAmbiguous() {
		why = "no repository that could be read has a good backup from before " + words.LocalTime(before)
	}
	p.timed.refusal = new(p.NoBackup(cluster.RestoreGoal(p.timed.typed), why))
}

// TimeMeaning returns the end of the summary that says which backup a time means, or "".
func (p *Finder) TimeMeaning() string { return p.timed.meaning }

// TimeRefusal says why no backup fits the time, nil if one does or no time is named.
func (p *Finder) TimeRefusal() *cluster.Unmet { return p.timed.refusal }

// ProtectsApplications reports whether a backup is of a block that has applications, and holds all of them.
func (p *Finder) ProtectsApplications(b *state.Backup) bool {
	block := p.Cluster.Declared.Backup(b.Backup)
	return block != nil && block.Applications != nil && !b.IsPartial()
}
