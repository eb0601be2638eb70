package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/internal/simulation"
	"github.com/requeen/requeen/schema"
)

// Drift is how what was observed stands to what is declared, with nothing planned
// about it.
type Drift struct {
	Cluster    string
	Condition  cluster.Condition
	ObservedAt time.Time
	// Differs are the goals that are not reached, each with what to type; nodes
	// that can't be told apart or bound to their machine are among them.
	Differs []cluster.Unmet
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
	d := &Drift{Cluster: cfg.Cluster.Name, Condition: c.Quorum.Condition, ObservedAt: st.ObservedAt.UTC()}
	if c.Membership.Identity.Problem != nil {
		d.Differs = append(d.Differs, c.Membership.Identity.Problem.Worded())
	} else {
		for _, doubt := range c.Membership.UnidentifiedNodeReasons() {
			d.Differs = append(d.Differs, doubt.Worded())
		}
		if move := cluster.UnmetForBlockingMove(c.Observed); move != nil { // it has changed nodes on purpose
			d.Differs = append(d.Differs, move.Worded())
		} else {
			d.Differs = slices.Concat(d.Differs, c.Drift.Differences(), c.Drift.NeededUndeclaredLabelDifferences(),
				c.Drift.EngineDifferences(), c.Drift.UnfinishedMaintenance(), c.Drift.UnfinishedInstalls(),
				applicationDrift(c))
		}
	}
	for _, n := range c.Membership.Nodes {
		if n.Host.Looked != state.Present && !n.Declared.Connection.None {
			d.Unseen = append(d.Unseen, Unseen{Node: n.Declared.Name, Reason: words.Sentence(cmp.Or(cluster.ProblemText(n.Host.Problem), "it was not checked"))})
		}
	}
	for _, n := range c.DueBackups.Needs(now, nil) {
		if n.Repo != nil {
			d.Backups = append(d.Backups, backupAge(n, now))
		}
	}
	d.unseenRepositories(c.Declared, c.Observed)
	return d
}

// applicationDrift returns the problems with applications and with the state record for which an apply fails.
func applicationDrift(c *cluster.Cluster) (list []cluster.Unmet) {
	if !c.Quorum.IsSwarmUsable() {
		return nil
	}
	for _, f := range health.FindingsThatFailApply(health.Judge(c.Observed, forecast.HealthExpectations(c))) {
		t := document.TroubleOf(f)
		list = append(list, cluster.Unmet{Code: t.Code, About: cluster.Goal{Value: "run " + t.Name + " as planned"}, Node: t.Node,
			Reason: t.Name + " " + t.Text, Remedy: "To see what to do: requeen status"}.Worded())
	}
	if problem := c.Homes.StateRecordProblem(); problem != nil {
		list = append(list, problem.Worded())
	}
	return list
}

// unseenRepositories are those that a backup names.
func (d *Drift) unseenRepositories(cfg *schema.Config, st *state.State) {
	var seen []string
	for _, b := range cluster.SortedBackups(cfg) {
		for _, name := range b.Places() {
			r := st.Repository(name)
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
	return due || len(d.Differs) > 0 || d.Condition.Name != cluster.Healthy && d.Condition.Name != cluster.Unknown
}

// Sure tells whether everything could be looked at.
func (d *Drift) Sure() bool { return len(d.Unseen) == 0 && d.Condition.Name != cluster.Unknown }

// Quorum is how the managers stand now: those that the swarm counts, or where no
// manager tells, those declared.
func Quorum(c *cluster.Cluster) document.Margin { return simulation.Begin(c).Margin() }

// Leader is the manager that leads, as it is called in a plan; empty where none
// or more than one does.
func Leader(c *cluster.Cluster) string {
	if v := c.Quorum.Leader(); v != nil {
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
func Freshnesses(c *cluster.Cluster, now time.Time) []Freshness {
	var list []Freshness
	for _, n := range c.DueBackups.Needs(now, nil) {
		f := Freshness{Block: backup.BlockWithDiscoveredSources(c.Sources, n.Block), Goal: n.Goal().String(), About: n.Goal(), Looked: n.Repo != nil, Newest: n.Newest, Due: n.Due || n.Suspect != nil || len(n.Missing) > 0, Lacks: cluster.PlaceNames(n.Missing), Reason: n.Reason}
		if n.Repo == nil {
			u := cluster.UnmetForUnusableRepository(c.Observed, n)
			f.Reason, f.Remedy = u.Reason, cmp.Or(u.Remedy, diag.Remedy(diag.RepositoryUnusable))
		}
		for _, s := range n.Coverage {
			f.Sources = append(f.Sources, SourceFreshness{ID: s.ID(), Node: s.Node, Goal: backup.SourceFreshnessGoal(n, s).String(), About: backup.SourceFreshnessGoal(n, s), Newest: s.Newest, Emptied: s.Emptied, Late: s.Late, Reason: words.Capital(s.Copied(now)) + ".", Elsewhere: s.Elsewhere != ""})
		}
		if n.Unsure != nil {
			u := backup.UnmetForUnreadableBackup(n)
			f.Unsure, f.Reason, f.Remedy = true, u.Reason, u.Remedy
		}
		list = append(list, f)
	}
	return list
}

// NewestWith is the newest backup of the same block as another one, in any repository, that
// holds a source of data; nil where none does.
func NewestWith(st *state.State, like state.Backup, id string) *state.Backup {
	in := lineage.Input{Cluster: like.Cluster, SwarmID: like.SwarmID, Now: st.ObservedAt}
	for i := range st.Repositories {
		in.Repositories = append(in.Repositories, &st.Repositories[i])
	}
	source := restorepoint.ByID(id)
	if listed := like.Source(id); listed != nil {
		source = restorepoint.Like(*listed)
	}
	selector := lineage.NewSelector(in, &state.Swarm{Epoch: like.Epoch, ParentEpoch: like.ParentEpoch})
	q := restorepoint.Of(source, restorepoint.Newest).In(func(b *state.Backup) bool { return b.Backup == like.Backup })
	return restorepoint.Chooser{Observed: st, Backups: selector.AcceptingPartialBackups()}.Choose(q).Backup
}

// AtRest are the services that a run has left without tasks, and that wait for no data.
func AtRest(st *state.State) []string {
	return cluster.ServicesLeftStopped(st)
}

// Waiting says in sentences which services have no tasks because of a run that was cut,
// wherever it was begun, and what to type.
func Waiting(cfg *schema.Config, st *state.State) (texts []string) {
	c := cluster.Join(cfg, st)
	if st.Swarm == nil {
		return nil
	}
	pending, resting := cluster.PendingRestores(c.Observed), cluster.ServicesLeftStopped(c.Observed)
	if l := cluster.ActiveLock(c.Observed); l != nil {
		for _, r := range pending {
			resting = append(resting, r.Waiting...)
		}
		if len(resting) == 0 {
			return nil
		}
		slices.Sort(resting)
		return []string{fmt.Sprintf("%s %s no tasks while %s is working on the cluster (since %s). "+
			"That run starts %s again. If that run has died, try again in a minute.",
			words.List(resting), words.Plural(len(resting), "has", "have"), l.Owner, words.Time(l.CreatedAt), words.Plural(len(resting), "it", "them"))}
	}
	for _, r := range pending {
		if len(r.Waiting) == 0 || r.HasOnlyExcludedSources() {
			continue
		}
		text := fmt.Sprintf("%s %s no tasks until an interrupted data restore is finished. To see how it continues: requeen plan.", words.List(r.Waiting), words.Plural(len(r.Waiting), "has", "have"))
		if len(r.Sources) > 0 {
			text += fmt.Sprintf(" To start %s with the current data instead: %s.", words.Plural(len(r.Waiting), "it", "them"), restore.KeepPlaces(r, r.Sources))
		}
		texts = append(texts, text)
	}
	if len(resting) > 0 {
		texts = append(texts, fmt.Sprintf("%s %s had no tasks since a data backup was interrupted. To scale %s back up: requeen apply.", words.List(resting), words.Plural(len(resting), "has", "have"), words.Plural(len(resting), "it", "them")))
	}
	return texts
}

// strayFor is how long after its newest backup a schedule on a host that is not declared
// is told of, at least: twice the interval of a daily one.
const strayFor = 48 * time.Hour

// StraySchedules are the newest backups of schedules on hosts that no node block declares
// any more, by node and block. Such a host can't be looked at: what its runs store is all
// that can be known of it, and a schedule that was taken away there since looks the same
// until its newest backup is old.
func StraySchedules(cfg *schema.Config, st *state.State, now time.Time) []state.Backup {
	newest := map[string]state.Backup{}
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			window := strayFor
			if block := cfg.Backup(b.Backup); block != nil {
				window = max(window, block.MaxAge)
			}
			key := b.ScheduledOn + "\x00" + b.Backup
			isOfUndeclared := b.ScheduledOn != "" && cfg.Node(b.ScheduledOn) == nil && b.Cluster == cfg.Cluster.Name && b.Problem == nil
			if isOfUndeclared && now.Sub(b.TakenAt) < window && b.TakenAt.After(newest[key].TakenAt) && !isScheduleRetired(cfg, st, &b) {
				newest[key] = b
			}
		}
	}
	list := make([]state.Backup, 0, len(newest))
	for _, b := range newest {
		list = append(list, b)
	}
	slices.SortFunc(list, func(a, b state.Backup) int {
		return strings.Compare(a.ScheduledOn+"\x00"+a.Backup, b.ScheduledOn+"\x00"+b.Backup)
	})
	return list
}

// isScheduleRetired reports whether the host whose schedule made a backup was moved or lost since. It counts as lost
// once a node replaces it or the swarm is recovered, unless the swarm still sees it.
func isScheduleRetired(cfg *schema.Config, st *state.State, b *state.Backup) bool {
	isLost := slices.ContainsFunc(cfg.Nodes, func(n schema.Node) bool { return slices.Contains(n.Replaces, b.ScheduledOn) })
	if st.Swarm == nil {
		return isLost
	}
	if b.Epoch != st.Swarm.Epoch { // after the recovery, only a host that runs the old swarm can have made it
		isLost = st.Swarm.Epoch > b.ID // both begin with their time
	}
	isUp := slices.ContainsFunc(st.Swarm.Nodes, func(m state.SwarmNode) bool {
		wasItsNode := slices.ContainsFunc(b.Nodes, func(n state.BackupNode) bool { return n.Name == b.ScheduledOn && n.NodeID == m.ID })
		return wasItsNode && !m.Lost() && !slices.ContainsFunc(st.Hosts, func(h state.Host) bool { return h.NodeID() == m.ID })
	})
	return isLost && !isUp || st.Swarm.Move.HasRetired(b.ScheduledOn, b.ID)
}

// NewestDrill is the last drill of a block's backups, with the backup's ID; nil where there was none. With
// whole it is the last in which one came back whole.
func NewestDrill(st *state.State, block string, now time.Time, whole bool) (newest *state.Drill, id string) {
	return backup.NewestDrill(st, block, now, whole)
}

// GoalLeader is the goal of a plan that the swarm is brought back.
func GoalLeader(cfg *schema.Config) cluster.Goal { return draft.LeaderGoal(cfg) }

// GoalBack is the goal of a plan that a declared node takes part in the swarm again.
func GoalBack(name string) cluster.Goal { return draft.NodeRejoinedGoal(name) }
