package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/simulation"
	"github.com/requeen/requeen/schema"
)

// Drift is how what was observed stands to what is declared, with nothing planned
// about it.
type Drift struct {
	Cluster    string
	Condition  Condition
	ObservedAt time.Time
	// Differs are the goals that are not reached, each with what to type; nodes
	// that can't be told apart or bound to their machine are among them.
	Differs []Unmet
	Backups []BackupAge // sorted by Backup
	Unseen  []Unseen    // nodes, then repositories, each sorted by name
}

// BackupAge is how a backup block stands.
type BackupAge struct {
	Backup     string
	Repository string
	ID         string    // of the newest that counts, empty where none does
	TakenAt    time.Time // zero where none counts
	Age        time.Duration
	MaxAge     time.Duration
	Due        bool
	Reason     string
}

// Unseen is what was not looked at; one of Node and Repository is set.
type Unseen struct {
	Node       string
	Repository string
	Reason     string
}

// FindDrift compares. A backup is judged by its age at now.
func FindDrift(cfg *schema.Config, st *state.State, now time.Time) *Drift {
	c := cluster.Join(cfg, st)
	d := &Drift{Cluster: cfg.Cluster.Name, Condition: c.Condition, ObservedAt: st.ObservedAt.UTC()}
	if c.Identity.Problem != nil {
		d.Differs = append(d.Differs, c.Identity.Problem.Worded())
	} else {
		for _, n := range c.Nodes {
			if n.Doubt != nil {
				d.Differs = append(d.Differs, n.Doubt.Worded())
			}
		}
		d.Differs = append(d.Differs, c.Differences()...)
	}
	for _, n := range c.Nodes {
		if n.Host.Looked != state.Present && !n.Declared.Connection.None {
			d.Unseen = append(d.Unseen, Unseen{Node: n.Declared.Name, Reason: words.Sentence(cmp.Or(cluster.ProblemText(n.Host.Problem), "it was not checked"))})
		}
	}
	for _, n := range c.Needs(now, nil) {
		if n.Repo != nil {
			d.Backups = append(d.Backups, backupAge(n, now))
		}
	}
	d.unseenRepositories(c)
	return d
}

// unseenRepositories are those that a backup names.
func (d *Drift) unseenRepositories(c *cluster.Cluster) {
	var seen []string
	for _, b := range cluster.SortedBackups(c.Declared) {
		for _, name := range b.Places() {
			r := c.Observed.Repository(name)
			if slices.Contains(seen, name) || r != nil && r.Looked == state.Present {
				continue
			}
			seen = append(seen, name)
			reason := "it was not checked"
			if r != nil {
				reason = cmp.Or(cluster.ProblemText(r.Problem), reason)
			}
			d.Unseen = append(d.Unseen, Unseen{Repository: name, Reason: words.Sentence(reason)})
		}
	}
}

func backupAge(n *cluster.Need, now time.Time) BackupAge {
	b := BackupAge{Backup: n.Block.Name, Repository: n.Block.Repository, MaxAge: n.Block.MaxAge, Due: n.Due || len(n.Missing) > 0, Reason: words.Sentence(n.Reason)}
	if n.Newest != nil {
		b.ID, b.TakenAt = n.Newest.ID, n.Newest.TakenAt.UTC()
		b.Age = max(now.Sub(b.TakenAt), 0)
	}
	return b
}

// Drifted tells whether anything is otherwise than it is declared to be: what
// could not be looked at is not known to be.
func (d *Drift) Drifted() bool {
	due := false
	for _, b := range d.Backups {
		due = due || b.Due
	}
	return due || len(d.Differs) > 0 || d.Condition.Name != Healthy && d.Condition.Name != Unknown
}

// Sure tells whether everything could be looked at.
func (d *Drift) Sure() bool { return len(d.Unseen) == 0 && d.Condition.Name != Unknown }

// Quorum is how the managers stand now: those that the swarm counts, or where no
// manager tells, those declared.
func Quorum(cfg *schema.Config, st *state.State) Margin {
	return simulation.Begin(cluster.Join(cfg, st)).Margin()
}

// Leader is the manager that leads, as it is called in a plan; empty where none
// or more than one does.
func Leader(cfg *schema.Config, st *state.State) string {
	if v := cluster.Join(cfg, st).Leader(); v != nil {
		return v.Label()
	}
	return ""
}

// Freshness is how one backup block stands.
type Freshness struct {
	Block  schema.Backup
	Goal   string        // as an unmet goal of a plan names it
	About  cluster.Goal  // the same as fields
	Looked bool          // a repository of it could be looked at; else Reason says why not
	Newest *state.Backup // the newest that counts; nil when there is none
	Due    bool
	Unsure bool     // whether it is due can't be said; Reason says why not
	Lacks  []string // the repositories of copies that do not hold the newest
	Reason string   // why it is due, or why it is not
	Remedy string   // where its repository, or all that is in it, could not be looked at
	// Sources are the volumes and directories that it is to hold, in the block's order.
	Sources []SourceFreshness
}

// SourceFreshness is how a volume or directory of a backup block stands.
type SourceFreshness struct {
	ID, Node string        // such as volume.pgdata, and the node that has it
	Goal     string        // as an unmet goal of a plan names it
	About    cluster.Goal  // the same as fields
	Newest   *state.Backup // the newest that holds it, of whatever epoch; nil where none does
	// Emptied is the newest that holds anything of it where Newest holds it empty, and the newest
	// that was not disturbed where Newest was.
	Emptied *state.Backup
	Late    bool   // no backup younger than max_age holds it
	Reason  string // how old its newest copy is, in a sentence
	// Elsewhere tells that its service works with other data, on another node: what backups hold
	// is not that.
	Elsewhere bool
}

// Freshnesses judges every backup block as Build does, sorted by name.
func Freshnesses(cfg *schema.Config, st *state.State, now time.Time) []Freshness {
	c := cluster.Join(cfg, st)
	var list []Freshness
	for _, n := range c.Needs(now, nil) {
		f := Freshness{Block: blockView(c, n.Block), Goal: n.Goal().String(), About: n.Goal(), Looked: n.Repo != nil, Newest: n.Newest, Due: n.Due || n.Suspect != nil || len(n.Missing) > 0, Lacks: cluster.PlaceNames(n.Missing), Reason: n.Reason}
		if n.Repo == nil {
			u := c.UnusableRepository(n)
			f.Reason, f.Remedy = u.Reason, cmp.Or(u.Remedy, diag.Remedy(diag.RepositoryUnusable))
		}
		for _, s := range n.Coverage {
			f.Sources = append(f.Sources, SourceFreshness{ID: s.ID(), Node: s.Node, Goal: sourceGoal(n, s).String(), About: sourceGoal(n, s), Newest: s.Newest, Emptied: s.Emptied, Late: s.Late, Reason: words.Capital(s.Copied(now)) + ".", Elsewhere: s.Elsewhere != ""})
		}
		if n.Unsure != nil {
			u := unsureNeed(n)
			f.Unsure, f.Reason, f.Remedy = true, u.Reason, u.Remedy
		}
		list = append(list, f)
	}
	return list
}
