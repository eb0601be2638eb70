package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/wal"
)

const pruneTimeout = 3600 * time.Second

// newBackup is what a plan calls the backup that it makes itself.
const newBackup = "backup that this plan makes"

// keepRules returns a block's rules, with the sources that have retired from its backups.
func keepRules(n *cluster.Need, backups []state.Backup, now time.Time) document.KeepRules {
	rules := keeping.Rules(n.Block.Keep)
	rules.Forget = append(rules.Forget, retired(n, backups, now)...)
	return rules
}

// PlanPrune plans what goes of each block's backups, after everything else: a backup that
// the plan makes is counted as there already.
func (p *CopyAndPrunePlanner) PlanPrune() {
	kept := lists.Filter(p.TargetedBackupNeeds(), func(n *cluster.Need) bool { return n.Block.Keep != nil })
	for _, n := range kept {
		if p.In.Prune && n.Repo == nil {
			p.AddUnmetGoal(cluster.UnmetForUnobservedRepository(p.Cluster.Observed, n, pruneGoal(n), "no backup is deleted there"))
		}
	}
	if wait := p.pruneWaits(); wait != "" {
		for _, n := range kept {
			if p.In.Prune && n.Repo != nil {
				p.AddUnmetGoal(cluster.Unmet{Code: diag.PruneWaits, About: pruneGoal(n), Reason: words.Sentence(wait), Remedy: diag.Remedy(diag.PruneWaits)})
			}
		}
		return
	}
	for _, n := range kept {
		if n.Repo != nil && n.Newest != nil && (!n.Due || n.Met || p.In.Prune) {
			for _, r := range n.Places {
				p.pruneOne(n, r)
			}
		}
	}
	for _, n := range p.TargetedBackupNeeds() {
		// WAL expires all the time, so a plan without a backup would hardly ever be empty.
		if (n.Met || p.In.Prune) && !p.In.First && len(n.Quick) == 0 && p.recoveryUnlifted() == "" {
			wal.Planner{Draft: p.Draft}.PlanPrune(n)
		}
	}
}

func pruneGoal(n *cluster.Need) cluster.Goal {
	return cluster.Goal{Value: fmt.Sprintf("delete the %q backups that no keep rule covers", n.Block.Name)}
}

// pruneWaits says why no backup is removed now, "" where one may be: in a swarm that is
// in trouble, or that is being brought back, any backup may be the one that is needed.
func (p *CopyAndPrunePlanner) pruneWaits() string {
	if p.In.Prune || p.Plan.Recovery != nil { // else pruneOne says what it does not remove
		if wait := p.recoveryUnlifted(); wait != "" {
			return wait
		}
	}
	if pending := cluster.PendingRestores(p.Cluster.Observed); len(pending) > 0 {
		return "A data restore" + outOf(pending[0].Backup) + " was interrupted. No backup is deleted until it is finished or given up"
	}
	switch {
	case p.Plan.Recovery != nil || p.In.Restore != "":
		return "The swarm is being recovered. No backup is deleted until that is done"
	case !p.Cluster.Quorum.IsSwarmUsable():
		return fmt.Sprintf("The swarm is %s: %s No backup is deleted until the swarm works again",
			p.Cluster.Quorum.Condition.Name, words.Sentence(p.Cluster.Quorum.Condition.Reason))
	case p.IsAnotherRunActive():
		return "Another run is in progress on " + words.List(p.NodesWithOtherActiveRun) + ". No backup is deleted until it ends"
	case p.In.NoLock:
		return "Deleting backups needs their repository's lock, which -lock=false does not take"
	}
	return ""
}

func (p *CopyAndPrunePlanner) recoveryUnlifted() string {
	id, name := p.Cluster.Recoveries.UnfinishedOnAnyHost()
	if id == "" {
		return ""
	}
	return fmt.Sprintf("Recovery %s is not finished on %s. No backup is deleted until it is", id, name)
}

// added are the backups that the plan makes in a repository, or copies into it.
func (p *CopyAndPrunePlanner) added(n *cluster.Need, r *state.Repository) []keeping.Coming {
	var list []keeping.Coming
	forget := n.Block.Keep.Forget
	made := n.Met && r == n.Repo
	for _, s := range p.Plan.Steps {
		if s.Kind != document.CopyBackup || s.Backup != n.Block.Name || s.Repository != r.Name {
			continue
		}
		if b := p.copied(s); b != nil {
			list = append(list, keeping.Coming{Item: keeping.Item(p.Cluster.DueBackups.MeasureFor(n.Block.Name, p.In.Now), b, forget), Data: b.Data, Stored: keeping.StoredAt(b)})
		} else {
			made = true
		}
	}
	switch {
	case !made:
		return list
	case n.Adopted != "":
		return append(list, keeping.Coming{Item: retention.Item{ID: newBackup, At: n.AdoptedAt}, Stored: p.In.Now})
	}
	return append(list, keeping.Coming{Item: retention.Item{ID: newBackup, At: p.Plan.PlannedAt, Holds: retention.Sources(p.willHold(n, forget))}, Data: p.readNow(n), Stored: p.In.Now})
}

// readNow is where the sources of a backup are read that the plan makes.
func (p *CopyAndPrunePlanner) readNow(n *cluster.Need) (list []state.BackupData) {
	for _, s := range n.Sources {
		d := state.BackupData{Kind: s.Kind, Name: s.Name, Node: s.Node}
		if on := p.Cluster.Membership.Node(s.Node); on != nil {
			d.Machine, d.NodeID = state.MachineMark(on.Host.MachineID), on.NodeID()
		}
		list = append(list, d)
	}
	return list
}

// willHold are those of the backup that the plan makes, if all that it reads can be read.
// The step judges again by what came of that.
func (p *CopyAndPrunePlanner) willHold(n *cluster.Need, forget []string) []string {
	var list []string
	for _, s := range n.Sources {
		if id := s.ID(); p.data.reads(n.Block.Name, id) && !slices.Contains(forget, id) {
			list = append(list, id)
		}
	}
	return list
}

func (p *CopyAndPrunePlanner) pruneOne(n *cluster.Need, r *state.Repository) {
	rules := keepRules(n, r.Backups, p.In.Now)
	m, made := p.Cluster.DueBackups.MeasureFor(n.Block.Name, p.In.Now), p.added(n, r)
	m.Restoring = p.In.Here.Restoring
	if best, _, _ := m.Newest(r.Backups); best == nil {
		return
	}
	verdicts, err := keeping.Judge(m, rules, r.Backups, made...)
	if err != nil {
		if p.FirstInvariantViolation == nil {
			p.FirstInvariantViolation = fmt.Errorf("backup %s: keep: %w", n.Block.Name, err)
		}
		return
	}
	p.retainAcrossGaps(n, r, m, made, verdicts)
	p.retainBaseBackups(r, verdicts)
	list, retained := document.Prune{Rules: rules, Remove: []document.Judged{}, Keep: []document.Judged{}}, p.retained(r)
	var stays []document.Judged
	for _, v := range verdicts {
		if len(v.For) > 0 {
			p.AddHazard(diag.KeptForData, 0, "",
				"Backup %s (%s old) stays in repository %q only because no newer backup in that repository holds %s",
				v.ID, words.Span(p.In.Now.Sub(v.At)), r.Name, words.List(retention.Names(v.For)))
			if !slices.ContainsFunc(v.For, func(held retention.Held) bool { return held.Node == "" }) {
				p.Plan.Hazards[len(p.Plan.Hazards)-1].Remedy = "If you have restored that data, " +
					"or no longer need it: requeen backup remove " + v.ID
			}
		}
		switch j := (document.Judged{ID: v.ID, TakenAt: v.At.UTC(), Reason: v.Reason}); {
		case slices.ContainsFunc(made, func(c keeping.Coming) bool { return c.ID == v.ID }):
		case v.Keep:
			list.Keep = append(list.Keep, j)
		case !retained[v.ID].IsZero():
			j.Reason = document.RetainedByStorage + " until " + words.Time(retained[v.ID])
			if !tellsTimes(r) {
				j.Reason = document.RetainedByStorage + "; deletion is tried again after " + words.Time(retained[v.ID])
			}
			list.Keep = append(list.Keep, j)
			stays = append(stays, j)
		default:
			list.Remove = append(list.Remove, j)
		}
	}
	p.retainedHazard(n, r, stays, retained)
	if len(list.Remove) == 0 {
		return
	}
	if wait := p.recoveryUnlifted(); wait != "" {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.PruneWaits, About: cluster.Goal{Value: fmt.Sprintf("delete the %s from %q that no keep rule covers", ofBlock(len(list.Remove), n.Block.Name), r.Name)},
			Reason: words.Sentence(wait), Remedy: diag.Remedy(diag.PruneWaits)})
		return
	}
	slices.Reverse(list.Remove)
	also := ""
	if len(made) > 0 {
		also = " once this plan has made a new one"
	}
	chunks := ""
	if slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) }) {
		chunks = " restic then prunes the incremental data that no backup needs."
	}
	p.AppendStep(document.Step{Kind: document.PruneBackups, Backup: n.Block.Name, Repository: r.Name, Prune: &list, Risk: document.Deletes, TimeoutSeconds: draft.Seconds(pruneTimeout),
		Reason: fmt.Sprintf("Your keep rules (%s) no longer cover %d of %s%s. Permanently deletes %s, and leftovers of interrupted uploads.%s",
			rules, len(list.Remove), ofBlock(len(list.Remove)+len(list.Keep), n.Block.Name), also, words.Plural(len(list.Remove), "it", "them"), chunks)})
}

// retainBaseBackups keeps the backups without which the stored WAL could not be replayed.
func (p *CopyAndPrunePlanner) retainBaseBackups(r *state.Repository, verdicts []retention.Verdict) {
	var bases []string
	for _, other := range p.BackupNeeds { // Another block's WAL may continue this block's backups.
		if other.Block.HasPlace(r.Name) {
			bases = append(bases, wal.Planner{Draft: p.Draft}.BaseBackups(other, r)...)
		}
	}
	for i, v := range verdicts {
		if !v.Keep && slices.Contains(bases, v.ID) {
			verdicts[i].Keep, verdicts[i].Reason = true, retention.Kept+"the stored WAL is replayed on it"
		}
	}
}

// ofBlock counts the backups of a block: 2 "state" backups.
func ofBlock(n int, block string) string {
	return fmt.Sprintf("%d %q %s", n, block, words.Plural(n, "backup", "backups"))
}

// pruneAlone is a plan that removes backups and does nothing else.
func (p *CopyAndPrunePlanner) pruneAlone() {
	for _, n := range p.BackupNeeds {
		if n.Block.Keep != nil && n.Repo == nil {
			p.AddUnmetBackup(n, cluster.UnmetForUnusableRepository(p.Cluster.Observed, n))
		} else if n.Block.Keep != nil {
			p.unlookedCopies(n)
		}
	}
	p.PlanPrune()
}

// PruneHazards says of a step that removes backups which they are.
func (p *CopyAndPrunePlanner) PruneHazards(s document.Step) {
	var ids []string
	for _, j := range s.Prune.Remove {
		ids = append(ids, j.ID)
	}
	p.AddHazard(diag.BackupsRemoved, s.ID, "", "Permanently deletes %d of %s in repository %q: %s",
		len(ids), ofBlock(len(ids)+len(s.Prune.Keep), s.Backup), s.Repository, words.Some(ids))
}

// PruneSummary says how many backups go.
func (p *CopyAndPrunePlanner) PruneSummary() string {
	var parts []string
	for _, s := range p.Plan.Steps {
		if s.Kind == document.PruneBackups {
			parts = append(parts, fmt.Sprintf("permanently delete %s from %s", ofBlock(len(s.Prune.Remove), s.Backup), s.Repository))
		}
	}
	return strings.Join(parts, "; ")
}

// removeAgain is how long after a refusal a plan tries again to remove backups from a storage that
// does not tell until when it keeps them.
const removeAgain = 7 * 24 * time.Hour

// retained are the times until which a storage lets nobody remove a backup, by its ID, or at
// which that is tried again. What it refused for one backup it refuses for the next that no rule
// keeps, too: else each night's plan would try that one.
func (p *CopyAndPrunePlanner) retained(r *state.Repository) map[string]time.Time {
	var refused time.Time // last; a time to come is a wrong clock's
	for _, b := range r.Backups {
		if at := b.RemovalRefusedAt; at.After(refused) && !at.After(p.In.Now) {
			refused = at
		}
	}
	again, until := refused.Add(removeAgain), map[string]time.Time{}
	for _, b := range r.Backups {
		if b.KeptUntil.After(p.In.Now) {
			until[b.ID] = b.KeptUntil
		} else if again.After(p.In.Now) && !p.In.Prune {
			until[b.ID] = again
		}
	}
	return until
}

// tellsTimes tells whether a storage says until when it keeps a backup.
func tellsTimes(r *state.Repository) bool {
	return !slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return !b.RemovalRefusedAt.IsZero() })
}

// retainedHazard tells which backups stay only since their storage keeps them.
func (p *CopyAndPrunePlanner) retainedHazard(n *cluster.Need, r *state.Repository, stays []document.Judged, times map[string]time.Time) {
	if len(stays) == 0 {
		return
	}
	var ids []string
	var first, last time.Time
	for _, j := range stays {
		ids = append(ids, j.ID)
		if at := times[j.ID]; first.IsZero() || at.Before(first) {
			first = at
		}
		if at := times[j.ID]; at.After(last) {
			last = at
		}
	}
	until := "until " + words.Time(last)
	if first != last {
		until = "the first until " + words.Time(first) + ", the last " + until
	}
	if !tellsTimes(r) {
		until = "the storage does not report until when; deletion is tried again after " + words.Time(first)
	}
	p.AddHazard(diag.BackupsRetained, 0, "",
		"Your keep rules no longer cover %s in repository %q, but the storage's retention policy keeps %s (%s): %s",
		ofBlock(len(ids), n.Block.Name), r.Name, words.Plural(len(ids), "it", "them"), until, words.Some(ids))
}

// foundRetention is how long the last copy of a found source stays once no application uses it, whatever
// the keep rules say: a stack may have been removed by mistake.
const foundRetention = state.PreChangeBackupRetention

// retired returns the found sources in a repository whose last copy need not stay: images that no service
// uses any more, and data that have been gone for foundRetention.
func retired(n *cluster.Need, backups []state.Backup, now time.Time) (ids []string) {
	stays := map[string]bool{}
	for _, d := range n.Sources {
		stays[d.ID()] = true
	}
	for _, b := range backups {
		for _, d := range b.Data {
			if b.Backup == n.Block.Name {
				isRecent := d.Kind != state.DataImage && now.Sub(b.TakenAt) < foundRetention
				stays[d.ID()] = stays[d.ID()] || !d.Found || isRecent
				if d.Replaces != "" && isRecent { // nobody has accepted the new database yet
					stays[d.Replaces] = true
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(stays)) {
		if !stays[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

// outOf names the backup of a restore, where it is known.
func outOf(backup string) string {
	if backup == "" {
		return ""
	}
	return " from backup " + backup
}

// retainAcrossGaps keeps the backups that would stay if a recent gap was a jump of the clock. The real time
// across such a jump is between a moment and max_age, so both ends are tried.
func (p *CopyAndPrunePlanner) retainAcrossGaps(n *cluster.Need, r *state.Repository, m cluster.Measure, made []keeping.Coming, verdicts []retention.Verdict) {
	gaps, held := state.RecentBackupGaps(n.Block.Name, n.Block.MaxAge, r.Backups, m.Now), 0
	for i, gap := range gaps {
		for _, interval := range []time.Duration{time.Second, n.Block.MaxAge} {
			correct := func(at time.Time) time.Time { return state.TimeWithGapsShortened(at, gaps[i:], interval) }
			for _, other := range judgeCorrected(n, r.Backups, m, made, correct) {
				v := lists.FindPointer(verdicts, func(v *retention.Verdict) bool { return v.ID == other.ID && !v.Keep })
				if v != nil && other.Keep && !v.At.After(gap.From) {
					v.Keep, v.Reason = true, retention.Kept+"the clock may have jumped ahead"
					held++
				}
			}
		}
	}
	if held > 0 {
		last := gaps[len(gaps)-1]
		p.AddHazard(diag.ClockMayBeAhead, 0, "", "No backup was made from %s to %s, or the clock has jumped ahead. So repository %q keeps %s longer, at most until %s",
			words.Time(last.From), words.Time(last.To), r.Name, ofBlock(held, n.Block.Name), last.To.Add(state.PreChangeBackupRetention).Format(time.DateOnly))
	}
}

// judgeCorrected judges a block's backups with corrected times.
func judgeCorrected(n *cluster.Need, backups []state.Backup, m cluster.Measure, made []keeping.Coming, correct func(time.Time) time.Time) []retention.Verdict {
	backups, made, m.Now = slices.Clone(backups), slices.Clone(made), correct(m.Now)
	for i := range backups {
		backups[i].TakenAt, backups[i].UploadedAt = correct(backups[i].TakenAt), correct(backups[i].UploadedAt)
	}
	for i := range made {
		made[i].At, made[i].Stored = correct(made[i].At), correct(made[i].Stored)
	}
	verdicts, _ := keeping.Judge(m, keepRules(n, backups, m.Now), backups, made...) // pruneOne has checked the rules
	return verdicts
}
