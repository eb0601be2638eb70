package keeping

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Coming is a backup that the plan brings into a repository.
type Coming struct {
	retention.Item
	Data   []state.BackupData // that it holds, as far as is known where and how
	Stored time.Time          // since when it can be restored, see StoredAt
}

// Item is a backup as it is judged.
func Item(m cluster.Measure, b *state.Backup, forget []string) retention.Item {
	fault, _ := m.Fault(b)
	return retention.Item{ID: b.ID, At: b.TakenAt, Fault: fault, Holds: retention.Sources(cluster.HeldBy(b, forget)), Doubtful: !m.Sound(b)}
}

const ofAnother = "it belongs to a swarm that may still run on other hosts"

// branchKept is how long the backups of another branch stay after that branch has made its last.
// The swarm that prunes may be the trial, and the other one the real swarm.
const branchKept = 30 * 24 * time.Hour

func lineageOf(m cluster.Measure, list []state.Backup) lineage.Lineage {
	return lineage.New(lineage.Input{Cluster: m.Cluster, SwarmID: m.SwarmID, Repositories: []*state.Repository{{Backups: list}}, Now: m.Now})
}

// Judge says of a block's backups which stay, with those that the plan makes. Another
// block's, another swarm's and a recovery's safety copies are in no list.
func Judge(m cluster.Measure, rules document.KeepRules, list []state.Backup, made ...Coming) ([]retention.Verdict, error) {
	var items []retention.Item
	var backups []*state.Backup // of each item
	stored := map[string]time.Time{}
	l, kept, misdated := lineageOf(m, list), map[string]string{}, state.FutureDatedBackupIDs(list, m.Now)
	for _, c := range made {
		items, stored[c.ID] = append(items, c.Item), c.Stored
		backups = append(backups, &state.Backup{Data: c.Data})
	}
	for i := range list {
		b := &list[i]
		if _, concerns := m.Fault(b); !concerns || m.SwarmID == "" || b.SwarmID != m.SwarmID {
			continue
		}
		it := Item(m, b, rules.Forget)
		if it.Fault == "" && slices.Contains(misdated, b.ID) {
			it.Fault, it.Doubtful = "a clock that was ahead has dated it", true
		}
		mayBeInUse := b.Epoch != m.Epoch && m.Now.Sub(l[b.Epoch].LastBackupAt) < branchKept && l.MayStillRun(b.Epoch)
		if mayBeInUse && !it.Doubtful && b.ID > kept[b.Epoch] { // IDs begin with their time
			kept[b.Epoch] = b.ID
		}
		if l.MayBelongToAnotherSwarm(b.Epoch, m.Epoch, m.Now.Add(-branchKept)) {
			it.InUse = ofAnother
		}
		if !l.IsBackupInHistory(b, m.Epoch) {
			it.Doubtful = true // the data of another branch replace none of this one's
			it.Holds = slices.DeleteFunc(it.Holds, func(h retention.Held) bool { return isSuperseded(m, l, list, b, h.Source) })
		}
		items, stored[b.ID] = append(items, it), StoredAt(b)
		backups = append(backups, b)
	}
	keepApart(items, backups)
	inUse(items, stored, m.Now)
	keepBackupsBeforeDataLoss(items, backups, rules.Forget, misdated, m.Now)
	pinned(items, list)
	lastOfBranch := slices.Collect(maps.Values(kept))
	for i := range items {
		if items[i].InUse == "" && slices.Contains(lastOfBranch, items[i].ID) {
			items[i].InUse = "the last backup of a swarm that may still run on other hosts"
		}
		if slices.Contains(m.Restoring, items[i].ID) {
			items[i].InUse = "a saved plan or an interrupted run restores it"
		}
	}
	verdicts, err := retention.Judge(rules, items)
	return append(verdicts, decideQuickBackupRetention(m, l, list, rules.Forget)...), err
}

// isSuperseded reports whether the copy of a source in another branch's backup is no reason to keep that backup.
// A newer copy of its epoch from the same place supersedes it; once the branch has ended, so does the swarm's own.
func isSuperseded(m cluster.Measure, l lineage.Lineage, list []state.Backup, b *state.Backup, source string) bool {
	hasEnded := m.Now.Sub(l[b.Epoch].LastBackupAt) >= branchKept && !l.MayDescend(m.Epoch, b.Epoch)
	for i := range list {
		o := &list[i]
		if isNewer := o.TakenAt.After(b.TakenAt) && m.Sound(o); !isNewer || !o.HoldsAsWell(source, b) {
			continue
		}
		isNextCopy := o.Epoch == b.Epoch && o.Source(source).SamePlace(b.Source(source))
		if isNextCopy || (hasEnded && l.IsBackupInHistory(o, m.Epoch)) {
			return true
		}
	}
	return false
}

// keepApart has those copies of data count for themselves, too, whose place no newer one takes: what was read on
// another machine, for each has a volume of its own, and good copies where another was disturbed.
func keepApart(items []retention.Item, backups []*state.Backup) {
	copies, of := make([]*state.BackupData, len(items)), make([]retention.Held, len(items))
	for i := range items {
		items[i].Holds = slices.Clip(items[i].Holds) // The caller owns those of a coming backup.
	}
	for _, h := range holdingsOf(items) {
		source := h.Source
		var newest *state.BackupData
		var at time.Time
		for i := range items {
			copies[i] = backups[i].Source(source)
		}
		for _, i := range h.positions {
			if it := &items[i]; copies[i] != nil && !it.Doubtful && it.At.After(at) {
				newest, at = copies[i], it.At
			}
		}
		if newest == nil || newest.Kind == state.DataImage {
			continue
		}
		isInDoubt := func(i int) bool { return !backups[i].Grade(source).IsGood() }
		marks, disturbed := map[string][]string{}, map[retention.Held]bool{}
		clear(of)
		for _, d := range copies {
			if d != nil && !slices.Contains(marks[d.Node], d.Machine) {
				marks[d.Node] = append(marks[d.Node], d.Machine)
			}
		}
		for _, i := range h.positions {
			d := copies[i]
			if d == nil {
				continue
			}
			of[i] = retention.Held{Source: source}
			if newest.Dump == nil && !d.SamePlace(newest) { // a dump belongs to no machine
				of[i] = former(source, d, newest, len(marks[d.Node]) > 1)
				items[i].Holds = append(items[i].Holds, of[i])
			}
			if isInDoubt(i) {
				disturbed[of[i]] = true
			}
		}
		for _, i := range h.positions {
			if good := of[i]; good.Source != "" && disturbed[good] && !isInDoubt(i) {
				good.Good = true
				items[i].Holds = append(items[i].Holds, good)
			}
		}
	}
}

func former(source string, d, newest *state.BackupData, several bool) retention.Held {
	was := retention.Held{Source: source, Node: d.Node, Former: d.Node == newest.Node}
	if several {
		was.Machine = d.Machine
	}
	return was
}

// pinned marks the backups that somebody has pinned: no rule removes one.
func pinned(items []retention.Item, list []state.Backup) {
	list = lists.Filter(list, func(b state.Backup) bool { return b.Pinned != nil })
	for i := range items {
		at := slices.IndexFunc(list, func(b state.Backup) bool { return b.ID == items[i].ID })
		if at < 0 {
			continue
		}
		items[i].InUse = "pinned"
		if why := list[at].Pinned.Reason; why != "" {
			items[i].InUse += " (" + why + ")"
		}
	}
}

// StoredAt is since when a backup can be restored; a copy tells when its original could.
func StoredAt(b *state.Backup) time.Time {
	if b.UploadedAt.After(b.TakenAt) {
		return b.UploadedAt
	}
	return b.TakenAt
}

// inUse marks what a plan may restore that was made before and may still be begun:
// the backup was the newest at some time since, or the newest that held some data, or is
// younger than that.
func inUse(items []retention.Item, stored map[string]time.Time, now time.Time) {
	since := now.Add(-document.Expiry)
	slices.SortStableFunc(items, func(a, b retention.Item) int { return b.At.Compare(a.At) })
	used, storedAt := map[string]bool{}, lists.Map(items, func(it retention.Item) time.Time { return stored[it.ID] })
	// markReplaced marks those of some items whose place the next younger one took since then: it did when it was
	// stored, which after an interrupted run is long after it was taken.
	markReplaced := func(positions []int) {
		for i := 1; i < len(positions); i++ {
			if storedAt[positions[i-1]].After(since) {
				used[items[positions[i]].ID] = true
			}
		}
	}
	var counting []int
	for i := range items {
		if items[i].Fault == "" {
			counting = append(counting, i)
		}
	}
	markReplaced(counting)
	for _, h := range holdingsOf(items) {
		markReplaced(slices.DeleteFunc(h.positions, func(i int) bool { return items[i].Doubtful }))
	}
	for i := range items {
		if it := &items[i]; it.At.After(since) || used[it.ID] {
			it.InUse = "a plan of the last hour may restore it" // document.Expiry
		}
	}
}

// holding is a source of data, with the ascending positions of the items that hold it.
type holding struct {
	retention.Held
	positions []int
}

// holdingsOf returns all that the items hold, in the order in which it first appears.
func holdingsOf(items []retention.Item) (list []holding) {
	indexByHeld := map[retention.Held]int{}
	for i := range items {
		for _, held := range items[i].Holds {
			at, isListed := indexByHeld[held]
			if !isListed {
				at, indexByHeld[held] = len(list), len(list)
				list = append(list, holding{Held: held})
			}
			if h := &list[at]; !isListed || h.positions[len(h.positions)-1] != i {
				h.positions = append(h.positions, i)
			}
		}
	}
	return list
}

// Pruning is what a prune step may remove, by what its repository holds now.
type Pruning struct {
	// Newest is the ID of the newest verified backup: nothing may go without it. It
	// is empty where there is none.
	Newest string
	// Stay are those of the step's list that are to be kept now, with the reason.
	Stay []document.Judged
	// Last tells that the newest verified backup is itself on the list.
	Last bool
	// Holders are, for each backup that goes, the IDs of the newest that hold its data:
	// it may not go without them.
	Holders map[string][]string
}

// PruneNow judges what a prune step removes again, by what is there now. An error says
// that the step's rules mean nothing.
func PruneNow(p *document.Plan, s document.Step, st *state.State) (Pruning, error) {
	var now Pruning
	r := st.Repository(s.Repository)
	if r == nil || s.Prune == nil {
		return now, nil
	}
	m := cluster.Measure{Cluster: p.Cluster, Block: s.Backup, SwarmID: p.SwarmID, Epoch: p.Epoch, EpochKnown: len(p.Fingerprint.Managers) > 0, Now: st.ObservedAt, Restoring: restoredNow(s, st)}
	verdicts, err := Judge(m, s.Prune.Rules, r.Backups)
	if err != nil {
		return now, fmt.Errorf("step %d: %w", s.ID, err)
	}
	listed := map[string]bool{}
	for _, j := range s.Prune.Remove {
		listed[j.ID] = true
	}
	now.Holders = holders(m, s.Prune, r)
	for _, v := range verdicts {
		newest := v.Counts && now.Newest == ""
		if newest {
			now.Newest, now.Last = v.ID, listed[v.ID]
		}
		if listed[v.ID] && v.Keep {
			now.Stay = append(now.Stay, document.Judged{ID: v.ID, TakenAt: v.At.UTC(), Reason: v.Reason})
		}
	}
	return now, nil
}

// restoredNow are the backups that a restore needs which is not at its end: it may have begun since
// the prune was planned. Of a recovery no host tells out of which backup it is.
func restoredNow(prune document.Step, st *state.State) (ids []string) {
	for _, r := range cluster.PendingRestores(st) {
		ids = append(ids, r.Backup)
	}
	for _, h := range st.Hosts {
		if !slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.Phase != state.RecoveryLifted && !r.Idle() }) {
			continue
		}
		for _, j := range prune.Prune.Remove {
			ids = append(ids, j.ID)
		}
	}
	return ids
}

// holders are the backups that take over from each one that a step removes, as the newest
// that hold its data.
func holders(m cluster.Measure, p *document.Prune, r *state.Repository) map[string][]string {
	list, l := map[string][]string{}, lineageOf(m, r.Backups)
	removes := func(b *state.Backup) bool {
		return slices.ContainsFunc(p.Remove, func(j document.Judged) bool { return j.ID == b.ID })
	}
	for i := range r.Backups {
		b := &r.Backups[i]
		if !removes(b) {
			continue
		}
		for _, id := range cluster.HeldBy(b, p.Rules.Forget) {
			best := b
			for j := range r.Backups {
				o := &r.Backups[j]
				if !o.TakenAt.After(best.TakenAt) {
					continue
				}
				isOnBranch := l.IsBackupInHistory(o, m.Epoch) || (o.Epoch == b.Epoch && !removes(o))
				counts := m.Sound(o) && isOnBranch
				if counts && o.HoldsAsWell(id, b) && o.Source(id).SamePlace(b.Source(id)) {
					best = o
				}
			}
			if best != b && !slices.Contains(list[b.ID], best.ID) {
				list[b.ID] = append(list[b.ID], best.ID)
			}
		}
	}
	return list
}
