package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// MaxSkew is how far clocks may differ (safety rule 25).
const MaxSkew = lineage.MaxClockSkew

// DueBackups decides which backup blocks need a new backup, and how well the existing backups cover their sources.
type DueBackups struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	history    *BackupHistory
	logs       *RaftLogs
	homes      *DataHomes
	sources    *Sources
}

// Need is a backup block with what its repository holds for it.
type Need struct {
	Block  schema.Backup
	Repo   *state.Repository // nil when it was not looked at
	Newest *state.Backup     // the newest that counts
	// Of a block with copies: those that can be used, Repo first, and those that
	// can't; which of them has the newest, what Repo has itself, who lacks it.
	Places   []*state.Repository
	Unlooked []string
	Holder   *state.Repository
	Here     *state.Backup
	Missing  []*state.Repository
	Due      bool
	Asked    bool
	Lacks    bool     // it is due for data alone, which the newest that counts does not hold
	Quick    []string // the applications of a quick backup that is asked for
	Sources  []*Source
	Coverage []Coverage // of each source; nil where Repo is
	Reason   string     // why it is due, or why it is not
	Met      bool       // a step of the plan meets it
	Unmet    bool       // said to be unmet already
	// Unsure is a backup whose manifest can't be read now, and which may be the one that
	// is looked for.
	Unsure *state.Backup
	// Suspect is the newest backup where it is suspect, and the next one would be too.
	Suspect *state.Backup
	// Adopted is the cut run whose copy meets it, AdoptedAt when that was made.
	Adopted   string
	AdoptedAt time.Time
}

// Goal is what the block asks for, as a plan names it.
func (n *Need) Goal() Goal {
	return Goal{Stored, n.Block.Name, fmt.Sprintf("a verified backup younger than %s in %s", words.Span(n.Block.MaxAge), n.Where())}
}

// Measure is what a backup must be to count.
type Measure struct {
	Cluster, Block, SwarmID string
	Epoch                   string
	EpochKnown              bool
	Restoring               []string // IDs that a saved plan or a cut run restores
	Now                     time.Time
}

// MeasureFor returns the criteria that a backup of a block must meet to count now.
func (due *DueBackups) MeasureFor(block string, now time.Time) Measure {
	m := Measure{Cluster: due.Declared.Cluster.Name, Block: block, SwarmID: due.membership.Identity.ID, Now: now}
	if due.Observed.Swarm != nil {
		m.Epoch, m.EpochKnown = due.Observed.Swarm.Epoch, true
	} else if best := due.logs.FurthestManager(); best != nil && Opened(best.Host.SwarmDir.Raft) {
		m.Epoch, m.EpochKnown = best.Host.SwarmDir.Raft.Epoch, true
	}
	return m
}

const otherEpoch = "it is from another epoch"

// Fault is why a backup does not count, "" if it does. concerns is false for
// one that is another block's, kind's or cluster's business.
func (m Measure) Fault(b *state.Backup) (fault string, concerns bool) {
	switch {
	case b.Backup != m.Block || b.Cluster != m.Cluster || b.Kind != state.KindRegular:
		return "it belongs to another backup block", false
	case m.SwarmID != "" && b.SwarmID != m.SwarmID:
		return "it is from another swarm", true
	case m.EpochKnown && b.Epoch != m.Epoch:
		return otherEpoch, true
	case Unsigned(b):
		return words.Clause(b.Problem.Text), true
	case b.Problem != nil:
		return "it is damaged", true
	case b.Verified == "":
		return "it was not verified", true
	case len(b.Suspect) > 0:
		return "it is suspect", true
	case b.TakenAt.After(m.Now.Add(MaxSkew)):
		return "it is dated in the future", true
	}
	return "", true
}

// Newest finds the newest backup that counts, and the newest that does not
// with the reason.
func (m Measure) Newest(list []state.Backup) (best, out *state.Backup, why string) {
	for i := range list {
		b := &list[i]
		fault, concerns := m.Fault(b)
		switch {
		case !concerns:
		case fault == "" && (best == nil || b.TakenAt.After(best.TakenAt)):
			best = b
		case fault != "" && (out == nil || b.TakenAt.After(out.TakenAt)):
			out, why = b, fault
		}
	}
	return best, out, why
}

// Needs judges every backup block by the age of what its repository holds. A new backup of those that
// asked tells of is due at any age; nil asks for none.
func (due *DueBackups) Needs(now time.Time, asked func(block string) bool) []*Need {
	var list []*Need
	for _, block := range SortedBackups(due.Declared) {
		n := &Need{Block: block, Sources: due.sources.OfBlock(block.Name), Asked: asked != nil && asked(block.Name)}
		list = append(list, n)
		if chooseRepositories(due.Observed, n); n.Repo != nil {
			due.decideIfDue(n, now)
		}
	}
	return list
}

func (due *DueBackups) decideIfDue(n *Need, now time.Time) {
	m := due.MeasureFor(n.Block.Name, now)
	out, at, why := n.newestOf(m)
	best := n.Newest
	n.Coverage = due.coverageOf(n, now)
	switch {
	case best == nil && out != nil:
		n.Due = true
		n.Reason = fmt.Sprintf("repository %q has no usable backup; the newest one, %s, can't be used, because %s", at, out.ID, why)
		if why == otherEpoch {
			n.Reason = fmt.Sprintf("repository %q has no backup from after the swarm's last recovery; "+
				"the newest one, %s, can still be restored", at, out.ID)
		}
	case best == nil:
		n.Due = true
		n.Reason = "there is no verified backup of this cluster in " + n.placesWords()
		if len(n.Places) > 0 && !slices.ContainsFunc(n.Places, func(r *state.Repository) bool { return r.FirstUse == nil }) {
			n.Reason += ", where nothing was ever stored (if you expect backups there, check the URL, and check that the disk or share is mounted)"
		}
	default:
		age := max(now.Sub(best.TakenAt), 0)
		n.Due = age >= n.Block.MaxAge
		n.Reason = fmt.Sprintf("the newest verified backup is %s old (%s, limit %s)", words.Span(age), words.Time(best.TakenAt), words.Span(n.Block.MaxAge))
		due.MarkDueForData(n, now)
		if out != nil && out.TakenAt.After(best.TakenAt) {
			n.Reason += fmt.Sprintf("; %s is newer, but can't be used, because %s", out.ID, why)
		}
		if n.Missing = n.lacking(m); len(n.Missing) > 0 && !n.Due {
			n.Reason += fmt.Sprintf("; it is in repository %q, but not in %s", n.Holder.Name,
				words.List(words.Quoted(PlaceNames(n.Missing))))
		}
	}
	n.awaitsManifest(m)
	due.deferForSuspectBackup(n, m)
	if n.Asked {
		n.Due = true
		n.Reason = "you asked for a new one; " + n.Reason
	}
}

// UnmetForUnusableRepository returns the unmet goal of a backup block whose repository could not be observed.
func UnmetForUnusableRepository(st *state.State, n *Need) Unmet {
	return UnmetForUnobservedRepository(st, n, n.Goal(), "it is not known whether a backup is due")
}

// UnmetForUnobservedRepository returns the given goal as unmet because a repository could not be observed. so is a
// clause that states the consequence.
func UnmetForUnobservedRepository(st *state.State, n *Need, goal Goal, so string) Unmet {
	reason, fix := "it was not checked", ""
	if r := st.Repository(n.Block.Repository); r != nil && r.Problem != nil {
		reason, fix = r.Problem.Text, r.Problem.Remedy
	}
	return Unmet{Code: diag.RepositoryUnusable, About: goal, Because: Cause{StorageProblem, n.Block.Repository},
		Reason: fmt.Sprintf("Repository %q can't be used: %s Until that is fixed, %s.", n.Block.Repository, words.Sentence(reason), so),
		Remedy: cmp.Or(fix, diag.Remedy(diag.RepositoryUnusable))}
}

// placesWords are the repositories of a block that can be used.
func (n *Need) placesWords() string {
	if len(n.Places) == 1 {
		return fmt.Sprintf("repository %q", n.Places[0].Name)
	}
	return "the repositories " + words.List(words.Quoted(PlaceNames(n.Places)))
}

// SortedBackups are the declared backup blocks by name.
func SortedBackups(cfg *schema.Config) []schema.Backup {
	list := append([]schema.Backup(nil), cfg.Backups...)
	sort.SliceStable(list, func(i, j int) bool { return list[i].Name < list[j].Name })
	return list
}

// Unsigned tells whether a backup's signature does not hold.
func Unsigned(b *state.Backup) bool {
	return b.Problem != nil && b.Problem.Code == diag.BackupNotSigned
}
