package lineage

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Candidate is a backup that could be restored.
type Candidate struct {
	Backup     *state.Backup
	Repository string
}

// BackupPredicate is a predicate that reports whether a backup holds what a command needs.
type BackupPredicate func(*state.Backup) bool

// ReasonUnusableAsLatest returns why a backup can't be chosen as "latest" and has to be named by its ID, or "" if it
// can be chosen.
func ReasonUnusableAsLatest(b *state.Backup, now time.Time) string {
	switch {
	case b.Problem != nil:
		return b.Problem.Text
	case b.Verified == "":
		return "it was never verified"
	case len(b.Suspect) > 0 && !hasOnlyRecoverableDamage(b) && !b.IsSuspectOnlyForSources():
		return "it is suspect: " + strings.TrimSuffix(strings.ReplaceAll(strings.Join(b.Suspect, "; "), ".; ", "; "), ".")
	case b.TakenAt.After(now.Add(MaxClockSkew)):
		return "it is dated " + words.Time(b.TakenAt) + ", which is in the future"
	}
	return ""
}

// hasOnlyRecoverableDamage reports whether a backup is suspect only for damage that a restore may work around. An incremental
// backup loses single files at most, and a plan reads its swarm state before it relies on that.
func hasOnlyRecoverableDamage(b *state.Backup) bool {
	return len(b.Suspect) == 1 && b.StoredDamaged() && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic)
}

// Selector decides which backup "latest" means, for every command.
type Selector struct {
	// AcceptsSafetyCopies also accepts safety copies. It is for a recovery that has no other backup.
	AcceptsSafetyCopies bool
	// AcceptsDamaged also accepts backups whose only fault is that they are marked as damaged. It is for a recovery that
	// has no other backup.
	AcceptsDamaged bool
	// PartialBackupFilter selects which backups of only some applications are accepted. If it is nil, none is.
	PartialBackupFilter BackupPredicate
	// PostRestoreBackupFilter selects which of the backups that were made right after a restore are accepted. If it is nil, all
	// are.
	PostRestoreBackupFilter BackupPredicate
	// TakenBefore excludes the backups that were taken at or after this time, unless it is zero.
	TakenBefore time.Time

	now                time.Time
	epochs             Lineage
	backups            []Candidate       // by epoch and time, newest first
	epochSortKeys      map[string]string // the sort key of each epoch, by the epoch's name
	unreplacedBranches []map[string]bool // the branches that no later epoch has replaced, the likeliest first
	runningSwarmEpochs map[string]bool   // the epochs on the branch of the running swarm, or nil
}

// NewSelector returns the selector for a swarm's backups. live is the running swarm, or nil if none answers or none was
// queried.
func NewSelector(in Input, live *state.Swarm) Selector {
	l := New(in)
	s := Selector{now: in.Now, epochs: l, epochSortKeys: map[string]string{}}
	for _, r := range in.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; in.isBackupOfSwarm(b) {
				s.backups = append(s.backups, Candidate{b, r.Name})
			}
		}
	}
	for name := range l {
		s.epochSortKeys[name] = "@" + l.sortKey(name) // "@" sorts after the epochs that only imported backups have
	}
	slices.SortStableFunc(s.backups, func(a, b Candidate) int { return s.compareByTime(b.Backup, a.Backup) })
	names := slices.SortedFunc(maps.Keys(l), func(a, b string) int {
		return cmp.Compare(s.epochSortKeys[b], s.epochSortKeys[a])
	})
	for _, declared := range []bool{true, false} {
		for _, name := range names {
			isReplaced := func(later string) bool { return l.replaces(later, name) }
			if l[name].hasDeclaredHost == declared && !l.anyEpoch(isReplaced) {
				s.unreplacedBranches = append(s.unreplacedBranches, l.epochsOnBranch(name))
			}
		}
	}
	if len(s.unreplacedBranches) == 0 {
		s.unreplacedBranches = append(s.unreplacedBranches, l.epochsOnBranch(""))
	}
	if live != nil {
		return s.WithRunningEpoch(live.Epoch, live.ParentEpoch)
	}
	return s
}

// WithRunningEpoch returns a selector that treats the given epoch as that of the running swarm, for example the epoch
// of a certain backup.
func (s Selector) WithRunningEpoch(epoch, parent string) Selector {
	l := maps.Clone(s.epochs)
	l.AddObservedHost(epoch, parent, "", false)
	s.runningSwarmEpochs = l.epochsOnBranch(epoch)
	return s
}

// isBackupOfSwarm reports whether a backup belongs to the swarm. A backup whose manifest can't be read does, because it
// is stored under the cluster's name.
func (in Input) isBackupOfSwarm(b *state.Backup) bool {
	if b.SwarmID == "" && b.Problem != nil {
		return true
	}
	return b.Cluster == in.Cluster && (in.SwarmID == "" || b.SwarmID == in.SwarmID)
}

// Choice is the result of resolving "latest".
type Choice struct {
	// Latest is nil if no backup is usable, or if the choice is ambiguous.
	Latest *Candidate
	// OnOtherBranches are the best backups of other branches. If Latest is nil, the operator has to choose one of them.
	OnOtherBranches []Candidate
	// NewerSkipped are the newer backups that were passed over, newest first. If Latest is nil, it lists all backups.
	NewerSkipped []Candidate
	// NewerUnreadable is a backup in NewerSkipped whose manifest can't be read from any repository now, so it may be the latest.
	NewerUnreadable *Candidate
}

// IsAmbiguous reports whether several branches have backups, so that the operator has to name one.
func (c Choice) IsAmbiguous() bool { return c.Latest == nil && len(c.OnOtherBranches) > 0 }

// DescribeAmbiguity returns a clause that explains why the operator has to name a backup, and lists the candidates.
func (c Choice) DescribeAmbiguity() string {
	var list []string
	for _, o := range c.OnOtherBranches {
		list = append(list, o.Backup.ID+" (made on "+cmp.Or(o.Backup.Address, o.Backup.Node)+")")
	}
	which := "the newest backups of those branches are "
	if len(list) == 1 {
		which = "only one branch has a usable backup: "
	}
	return "the backups come from more than one branch of the swarm's history (for example after a trial restore on " +
		"other machines), and " +
		which + words.List(list)
}

// A Picker returns the best of the usable backups of one branch, which come newest first, or nil.
type Picker func(backups iter.Seq[*Candidate]) *Candidate

// SelectLatest returns the newest usable backup that the first want accepts, else the second, and so on.
func (s Selector) SelectLatest(wants ...BackupPredicate) Choice {
	return s.Select(s.newestMatching(wants))
}

// Select picks a backup on each branch. The running swarm decides between branches. It never overrules a result that the
// backups give by themselves, because a command that queries no host has given that result. The choice is ambiguous in
// that case.
func (s Selector) Select(pick Picker) Choice {
	var c Choice
	var answers []*Candidate
	for _, branch := range s.unreplacedBranches {
		answers = lists.AppendIfAbsent(answers, pick(s.usableAmong(s.isOnBranchFunc(branch))))
	}
	isAgreed := len(answers) == 1
	if s.runningSwarmEpochs != nil {
		answers = lists.AppendIfAbsent([]*Candidate{pick(s.OnLikeliestBranch())}, answers...)
	}
	if liveDecides := s.runningSwarmEpochs != nil && !isAgreed; liveDecides || len(answers) == 1 {
		c.Latest = answers[0]
	}
	for _, a := range answers {
		if a != nil && a != c.Latest && (c.Latest == nil || !s.runningSwarmEpochs[a.Backup.Epoch]) {
			c.OnOtherBranches = append(c.OnOtherBranches, *a)
		}
	}
	// A wrong clock, or two swarms that ran side by side, are worth mentioning, but are no reason to refuse.
	if c.Latest != nil && len(c.OnOtherBranches) == 0 {
		if other := pick(s.usableAmong(s.isOfConcurrentEpochFunc(c.Latest.Backup))); other != nil {
			c.OnOtherBranches = append(c.OnOtherBranches, *other)
		}
	}
	for _, o := range s.backups {
		if s.isEligible(o.Backup) && (c.Latest == nil || o.Backup.TakenAt.After(c.Latest.Backup.TakenAt)) {
			c.NewerSkipped = append(c.NewerSkipped, o)
		}
	}
	slices.SortStableFunc(c.NewerSkipped, func(a, b Candidate) int { return b.Backup.TakenAt.Compare(a.Backup.TakenAt) })
	if at := slices.IndexFunc(c.NewerSkipped, s.isManifestUnreadable); at >= 0 {
		c.NewerUnreadable = &c.NewerSkipped[at]
	}
	return c
}

// NewestOnLikeliestBranch returns the newest backup of OnLikeliestBranch that a predicate accepts, or nil. Unlike
// SelectLatest it is never ambiguous, so it is meant for reports and advice.
func (s Selector) NewestOnLikeliestBranch(want BackupPredicate) *Candidate {
	return s.newestMatching([]BackupPredicate{want})(s.OnLikeliestBranch())
}

// OnLikeliestBranch returns the usable backups on the running swarm's branch, or else on the likeliest one, newest first.
func (s Selector) OnLikeliestBranch() iter.Seq[*Candidate] {
	return s.usableAmong(s.isOnBranchFunc(s.likeliestBranch()))
}

func (s Selector) likeliestBranch() map[string]bool {
	if s.runningSwarmEpochs != nil || len(s.unreplacedBranches) == 0 { // The zero Selector has no backups.
		return s.runningSwarmEpochs
	}
	return s.unreplacedBranches[0]
}

// ReasonUnusable is ReasonUnusableAsLatest at the selector's time.
func (s Selector) ReasonUnusable(b *state.Backup) string { return ReasonUnusableAsLatest(b, s.now) }

// AcceptingPartialBackups returns a selector that also accepts backups of only some applications. It is for choosing single
// sources.
func (s Selector) AcceptingPartialBackups() Selector {
	s.PartialBackupFilter = func(*state.Backup) bool { return true }
	return s
}

func (s Selector) isEligible(b *state.Backup) bool {
	switch {
	case b.Kind == state.KindSafety && !s.AcceptsSafetyCopies:
		return false
	case b.IsUndo(): // it holds the state that somebody has rolled back
		return false
	case b.AfterRestore != nil && s.PostRestoreBackupFilter != nil && !s.PostRestoreBackupFilter(b):
		return false
	case b.IsPartial() && (s.PartialBackupFilter == nil || !s.PartialBackupFilter(b)):
		return false
	}
	return s.TakenBefore.IsZero() || b.Taken().Before(s.TakenBefore)
}

func (s Selector) isUsable(b *state.Backup) bool {
	if s.AcceptsDamaged && len(b.Suspect) == 1 && b.StoredDamaged() {
		unmarked := *b
		unmarked.Suspect, b = nil, &unmarked
	}
	return ReasonUnusableAsLatest(b, s.now) == ""
}

func (s Selector) isManifestUnreadable(c Candidate) bool {
	isUnread := func(b *state.Backup) bool { return b.Problem != nil && b.Problem.Code == diag.BackupUnread }
	return isUnread(c.Backup) && !slices.ContainsFunc(s.backups, func(o Candidate) bool {
		return o.Backup.ID == c.Backup.ID && o.Backup.Problem == nil
	})
}

// isOnBranchFunc returns a predicate that accepts the backups of a branch. An imported backup of an unknown epoch is on
// every branch.
func (s Selector) isOnBranchFunc(branch map[string]bool) BackupPredicate {
	return func(b *state.Backup) bool { return branch[b.Epoch] || s.epochSortKeys[b.Epoch] == "" }
}

// isOfConcurrentEpochFunc returns a predicate that accepts the regular backups that an earlier epoch made after the
// epoch of other had begun.
func (s Selector) isOfConcurrentEpochFunc(other *state.Backup) BackupPredicate {
	since := EpochStart(other.Epoch).Add(MaxClockSkew)
	return func(b *state.Backup) bool {
		isOfEarlierEpoch := s.epochSortKeys[b.Epoch] < s.epochSortKeys[other.Epoch]
		return b.Kind == state.KindRegular && isOfEarlierEpoch && b.TakenAt.After(since)
	}
}

func (s Selector) usableAmong(among BackupPredicate) iter.Seq[*Candidate] {
	return func(yield func(*Candidate) bool) {
		for i, c := range s.backups {
			mayBeChosen := among(c.Backup) && s.isEligible(c.Backup) && s.isUsable(c.Backup)
			if mayBeChosen && !yield(&s.backups[i]) {
				return
			}
		}
	}
}

func (s Selector) newestMatching(wants []BackupPredicate) Picker {
	return func(backups iter.Seq[*Candidate]) (best *Candidate) {
		for i := 0; i < len(wants) && best == nil; i++ {
			for c := range backups {
				if (best == nil || s.compare(c.Backup, best.Backup) > 0) && wants[i](c.Backup) {
					best = c
				}
				if best != nil && !s.AcceptsSafetyCopies { // Only safety copies are not in the order of compare.
					break
				}
			}
		}
		return best
	}
}

// compare orders backups by epoch, then by time. Safety copies are ordered by their raft logs, because the manager may
// have been off for a long time when its state was saved.
func (s Selector) compare(a, b *state.Backup) int {
	byLog := 0
	x, y := &a.Raft, &b.Raft
	haveLogs := a.Epoch == b.Epoch && x.Index > 0 && y.Index > 0
	if haveLogs && (a.Kind == state.KindSafety || b.Kind == state.KindSafety) {
		byLog = cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index))
	}
	return cmp.Or(byLog, s.compareByTime(a, b))
}

func (s Selector) compareByTime(a, b *state.Backup) int {
	return cmp.Or(cmp.Compare(s.epochSortKeys[a.Epoch], s.epochSortKeys[b.Epoch]), a.TakenAt.Compare(b.TakenAt))
}
