package lineage

import (
	"cmp"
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

// Want reports whether a backup holds what a command needs.
type Want func(*state.Backup) bool

// Grades are the conditions for a copy of a data source, the best first: good, not empty, any.
var Grades = []func(b *state.Backup, source string) bool{(*state.Backup).HoldsWhole, (*state.Backup).HoldsAny, (*state.Backup).Holds}

// Fault returns why a backup is only used when it is named by its ID, or "".
func Fault(b *state.Backup, now time.Time) string {
	switch {
	case b.Problem != nil:
		return b.Problem.Text
	case b.Verified == "":
		return "it was never verified"
	case len(b.Suspect) > 0 && !isSalvageable(b) && !b.IsSuspectOnlyForSources():
		return "it is suspect: " + strings.TrimSuffix(strings.ReplaceAll(strings.Join(b.Suspect, "; "), ".; ", "; "), ".")
	case b.TakenAt.After(now.Add(MaxSkew)):
		return "it is dated " + words.Time(b.TakenAt) + ", which is in the future"
	}
	return ""
}

// isSalvageable reports whether the only doubt about a backup is damage that a restore may get past. An incremental
// backup loses single files at most, and a plan opens its swarm before it relies on that.
func isSalvageable(b *state.Backup) bool {
	return len(b.Suspect) == 1 && b.StoredDamaged() && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic)
}

// Selector decides which backup "latest" means, for every command.
type Selector struct {
	WithSafety bool // safety copies serve, too: for a recovery that has nothing else left
	// WithDamaged lets backups serve whose only fault is a mark of damage: for a recovery that has no other.
	WithDamaged bool
	// Partial accepts the backups of some applications that serve, too. Without it none does.
	Partial Want
	// AfterRestore limits which of the backups that have followed a restore serve. Without it all do.
	AfterRestore Want
	// Before leaves out the backups from this time on, unless it is zero.
	Before time.Time

	now      time.Time
	epochs   Lineage
	backups  []Candidate
	position map[string]string // by epoch
	branches []map[string]bool // those that nothing has replaced, the likeliest first
	live     map[string]bool   // the branch of the swarm that answers, or nil
}

// NewSelector returns the selector for a swarm's backups. live is nil where no swarm answers, or none was asked.
func NewSelector(in Input, live *state.Swarm) Selector {
	l := New(in)
	s := Selector{now: in.Now, epochs: l, position: map[string]string{}}
	for _, r := range in.Repositories {
		for i := range r.Backups {
			if b := &r.Backups[i]; in.owns(b) {
				s.backups = append(s.backups, Candidate{b, r.Name})
			}
		}
	}
	for name := range l {
		s.position[name] = "@" + l.position(name) // above the epochs that only imports have
	}
	names := slices.SortedFunc(maps.Keys(l), func(a, b string) int { return cmp.Compare(s.position[b], s.position[a]) })
	for _, declared := range []bool{true, false} {
		for _, name := range names {
			if l[name].declared == declared && !l.some(func(later string) bool { return l.replaces(later, name) }) {
				s.branches = append(s.branches, l.branch(name))
			}
		}
	}
	if len(s.branches) == 0 {
		s.branches = append(s.branches, l.branch(""))
	}
	if live != nil {
		return s.In(live.Epoch, live.ParentEpoch)
	}
	return s
}

// In returns the selector for a swarm that is in an epoch, as the one that made a certain backup was.
func (s Selector) In(epoch, parent string) Selector {
	l := maps.Clone(s.epochs)
	l.Show(epoch, parent, "", false)
	s.live = l.branch(epoch)
	return s
}

// owns reports whether a backup is of the swarm. Where its manifest can't be read, its place in the repository counts.
func (in Input) owns(b *state.Backup) bool {
	if b.SwarmID == "" && b.Problem != nil {
		return true
	}
	return b.Cluster == in.Cluster && (in.SwarmID == "" || b.SwarmID == in.SwarmID)
}

// Choice is the answer to "latest".
type Choice struct {
	Latest *Candidate // nil where no backup serves, or the answer is ambiguous
	// Others are the best backups of other branches. Without Latest they are what the operator chooses from.
	Others []Candidate
	Newer  []Candidate // the backups that were passed over, newest first; all of them where there is no Latest
	Unread *Candidate  // one of Newer whose manifest no storage returns now: it may be the latest
}

// IsAmbiguous reports whether the operator has to name a backup.
func (c Choice) IsAmbiguous() bool { return c.Latest == nil && len(c.Others) > 0 }

// Ambiguity says why the operator has to name a backup, and which there are.
func (c Choice) Ambiguity() string {
	var list []string
	for _, o := range c.Others {
		list = append(list, o.Backup.ID+" (made on "+cmp.Or(o.Backup.Address, o.Backup.Node)+")")
	}
	which := "the branches end in "
	if len(list) == 1 {
		which = "only one branch has a backup that serves: "
	}
	return "the backups are from more than one branch of the swarm, as after a trial on other machines, and " + which + words.List(list)
}

// Select returns the newest usable backup that the first want accepts, else the second, and so on.
// The live swarm decides between branches. But it never overrules an answer that the backups give by
// themselves, since a command that asks no host has given that answer: then the choice is ambiguous.
func (s Selector) Select(wants ...Want) Choice {
	var c Choice
	var answers []*Candidate
	for _, branch := range s.branches {
		answers = lists.AppendNew(answers, s.best(s.on(branch), wants))
	}
	isAgreed := len(answers) == 1
	if s.live != nil {
		answers = lists.AppendNew([]*Candidate{s.best(s.on(s.live), wants)}, answers...)
	}
	if liveDecides := s.live != nil && !isAgreed; liveDecides || len(answers) == 1 {
		c.Latest = answers[0]
	}
	for _, a := range answers {
		if a != nil && a != c.Latest && (c.Latest == nil || !s.live[a.Backup.Epoch]) {
			c.Others = append(c.Others, *a)
		}
	}
	if c.Latest != nil && len(c.Others) == 0 { // a clock's error, or two swarms that ran side by side: worth a word, but no refusal
		if other := s.best(s.beside(c.Latest.Backup), wants); other != nil {
			c.Others = append(c.Others, *other)
		}
	}
	for _, o := range s.backups {
		if s.admits(o.Backup) && (c.Latest == nil || o.Backup.TakenAt.After(c.Latest.Backup.TakenAt)) {
			c.Newer = append(c.Newer, o)
		}
	}
	slices.SortStableFunc(c.Newer, func(a, b Candidate) int { return b.Backup.TakenAt.Compare(a.Backup.TakenAt) })
	if at := slices.IndexFunc(c.Newer, s.isUnread); at >= 0 {
		c.Unread = &c.Newer[at]
	}
	return c
}

// Likeliest is Select on the live swarm's branch, else on the likeliest one. It serves to report and to
// advise, and never refuses.
func (s Selector) Likeliest(wants ...Want) *Candidate {
	if s.live != nil {
		return s.best(s.on(s.live), wants)
	}
	return s.best(s.on(s.branches[0]), wants)
}

// WithPartial returns the selector for single sources, which may come from a backup of some applications.
func (s Selector) WithPartial() Selector {
	s.Partial = func(*state.Backup) bool { return true }
	return s
}

func (s Selector) admits(b *state.Backup) bool {
	switch {
	case b.Kind == state.KindSafety && !s.WithSafety:
		return false
	case b.IsUndo(): // it holds what somebody has rolled back
		return false
	case b.AfterRestore != nil && s.AfterRestore != nil && !s.AfterRestore(b):
		return false
	case b.IsPartial() && (s.Partial == nil || !s.Partial(b)):
		return false
	}
	return s.Before.IsZero() || b.Taken().Before(s.Before)
}

func (s Selector) isUsable(b *state.Backup) bool {
	if s.WithDamaged && len(b.Suspect) == 1 && b.StoredDamaged() {
		unmarked := *b
		unmarked.Suspect, b = nil, &unmarked
	}
	return Fault(b, s.now) == ""
}

func (s Selector) isUnread(c Candidate) bool {
	isUnread := func(b *state.Backup) bool { return b.Problem != nil && b.Problem.Code == diag.BackupUnread }
	return isUnread(c.Backup) && !slices.ContainsFunc(s.backups, func(o Candidate) bool { return o.Backup.ID == c.Backup.ID && o.Backup.Problem == nil })
}

// on accepts the backups of a branch. An import of an unknown epoch is on every branch.
func (s Selector) on(branch map[string]bool) Want {
	return func(b *state.Backup) bool { return branch[b.Epoch] || s.position[b.Epoch] == "" }
}

// beside accepts the backups that an earlier epoch made after that of another backup had begun.
func (s Selector) beside(other *state.Backup) Want {
	since := BegunAt(other.Epoch).Add(MaxSkew)
	return func(b *state.Backup) bool {
		return b.Kind == state.KindRegular && s.position[b.Epoch] < s.position[other.Epoch] && b.TakenAt.After(since)
	}
}

func (s Selector) best(among Want, wants []Want) (best *Candidate) {
	for _, want := range wants {
		for i, c := range s.backups {
			b := c.Backup
			isBetter := among(b) && (best == nil || s.compare(b, best.Backup) > 0)
			if isBetter && s.admits(b) && s.isUsable(b) && want(b) {
				best = &s.backups[i]
			}
		}
		if best != nil {
			break
		}
	}
	return best
}

// compare orders backups by epoch, then by time. Only the log of a safety copy shows how new its state is:
// the manager may have been off for long when it was saved.
func (s Selector) compare(a, b *state.Backup) int {
	byLog, x, y := 0, &a.Raft, &b.Raft
	haveLogs := a.Epoch == b.Epoch && x.Index > 0 && y.Index > 0
	if haveLogs && (a.Kind == state.KindSafety || b.Kind == state.KindSafety) {
		byLog = cmp.Or(cmp.Compare(x.Term, y.Term), cmp.Compare(x.Index, y.Index))
	}
	return cmp.Or(cmp.Compare(s.position[a.Epoch], s.position[b.Epoch]), byLog, a.TakenAt.Compare(b.TakenAt))
}
