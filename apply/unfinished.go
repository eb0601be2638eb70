package apply

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// Journal is an earlier run that was begun and not finished.
type Journal struct {
	Cluster   string
	Digest    string // "sha256:…", the plan's
	Dir       string
	BeganAt   time.Time
	LastAt    time.Time // when it last wrote to its journal
	PlanBytes []byte    // the plan file as it was read then
	Running   bool      // a process on this machine is at work on it
	Intended  []int     // the steps whose effect was begun, sorted; one that only unpacked is none
	Tried     []int     // those, and the ones that were begun and begin again, sorted
	Done      []int     // the steps that have ended, sorted
}

// Unfinished lists the runs of a cluster that have a journal here and are not
// finished, the newest first.
func Unfinished(root, cluster string) ([]Journal, error) {
	dir := filepath.Join(root, cluster)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, runerr.JournalFailed(&journal.Error{Dir: dir, Err: err})
	}
	var list []Journal
	for _, e := range entries {
		digest := "sha256:" + e.Name()
		if !e.IsDir() || !runstate.DigestPattern.MatchString(digest) {
			continue
		}
		j, open, err := readJournal(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		if open {
			j.Cluster, j.Digest = cluster, digest
			list = append(list, j)
		}
	}
	sort.Slice(list, func(a, b int) bool { return list[a].BeganAt.After(list[b].BeganAt) })
	return list, nil
}

// IsOpen tells whether the run is still to be finished: another one may have ended it since it was
// listed, and to begin it again would do all of it once more.
func (j Journal) IsOpen() (bool, error) {
	_, open, err := readJournal(j.Dir)
	return open, err
}

// IsOfOtherSwarm reports whether the run is known not to concern the swarm with an ID. Two clusters may have one name.
func (j Journal) IsOfOtherSwarm(id string) bool {
	var p document.Plan
	if id == "" || json.Unmarshal(j.PlanBytes, &p) != nil {
		return false
	}
	return p.SwarmID != "" && p.SwarmID != id && p.Fingerprint.SwarmID != id // the two differ where one swarm replaces another
}

// Resume gives the newest unfinished run of a cluster. Start goes on with it
// when it is given the same plan and digest.
func Resume(root, cluster string) (j Journal, found bool, err error) {
	list, err := Unfinished(root, cluster)
	if err != nil || len(list) == 0 {
		return Journal{}, false, err
	}
	return list[0], true, nil
}

func readJournal(dir string) (j Journal, open bool, err error) {
	e, open, err := journal.Read(dir)
	if err != nil || !open {
		return j, false, runerr.JournalFailed(err)
	}
	effective := slices.DeleteFunc(slices.Sorted(maps.Keys(e.Intents)), func(step int) bool { return !e.Effective(step) })
	return Journal{Dir: dir, BeganAt: e.BeganAt, LastAt: e.LastAt, PlanBytes: e.PlanBytes, Running: e.Running,
		Intended: effective, Tried: slices.Sorted(maps.Keys(e.Tried)), Done: slices.Sorted(maps.Keys(e.Outcomes))}, true, nil
}

// closeSuperseded closes the other journals of which this run has finished all
// that there was to finish: the operator planned again instead of going on.
func (r *runner) closeSuperseded() {
	mine := map[string]bool{}
	for _, s := range r.Plan.Steps {
		mine[s.Run] = true
		for _, id := range step.OwnAndReplacedRestoreIDs(s) {
			mine[id] = true
		}
		if s.OfRecovery() {
			mine[s.Recovery] = true // gone on with from what the hosts show
		}
	}
	others, err := Unfinished(r.Request.JournalRoot, r.Plan.Cluster)
	if err != nil {
		return // they stay listed, and applying them again tells what is wrong
	}
	for _, o := range others {
		if o.Digest == r.Request.Digest || o.Running || o.IsOfOtherSwarm(r.Plan.SwarmID) {
			continue
		}
		j, err := journal.Open(r.Request.JournalRoot, o.Cluster, o.Digest, o.PlanBytes, func(int) []int { return nil })
		if err != nil {
			continue
		}
		// It is over if every step that it tried belongs to what this run has finished, or has left nothing to finish.
		over := j.Unfinished
		for step, in := range j.Tried {
			_, intended := j.Intents[step]
			over = over && (mine[cmp.Or(in.Restore, in.Run)] || !intended && in.Restore == "")
		}
		if over {
			_ = j.Append(journal.Record{Type: journal.Closed, At: r.Clock.Now().UTC(), Text: "finished by the run of " + r.Request.Digest})
		}
		j.Close()
	}
}

// passedOver is how long a manager is passed over on which no backup could be made, where
// another one serves.
const passedOver = 7 * 24 * time.Hour

// Refusing names the managers on which no backup could be begun, or whose copy was of no use, by the
// journals of this machine, and none was made since. A plan that did not know would choose the same
// one every night.
func Refusing(root, cluster string, now time.Time) (names []string) {
	last := map[string]journal.Record{}
	for _, written := range journal.List(root, cluster) {
		if now.Sub(written.At) > passedOver {
			continue
		}
		for _, r := range journal.Records(written.Dir) {
			ended := r.Type == journal.Failed || r.Type == journal.Outcome && !r.Skipped
			ofCopy := r.Kind == document.Stop || r.Kind == document.Archive || r.Kind == document.Verify && (r.Again || r.Type == journal.Outcome)
			if ended && ofCopy && !r.At.Before(last[r.Node].At) {
				last[r.Node] = r
			}
		}
	}
	for node, r := range last {
		if r.Type == journal.Failed && now.Sub(r.At) < passedOver {
			names = append(names, node)
		}
	}
	slices.Sort(names)
	return names
}

// journalsKept is how long the journal of a run stays that has nothing left to finish. An hourly
// schedule writes some ten thousand a year.
const journalsKept = 90 * 24 * time.Hour

// removeOldJournals removes the journals of this cluster that nobody needs any more. What can't be
// read or removed stays: no run fails for it.
func (r *runner) removeOldJournals() {
	for _, written := range journal.List(r.Request.JournalRoot, r.Plan.Cluster) {
		if written.Dir == r.Journal.Dir || r.Clock.Now().Sub(written.At) < journalsKept {
			continue
		}
		if _, open, err := readJournal(written.Dir); err == nil && !open {
			_ = os.RemoveAll(written.Dir)
		}
	}
}
