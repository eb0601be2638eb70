package locks

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// planOf numbers the steps.
func planOf(recovery *document.Recovery, steps ...document.Step) *document.Plan {
	for i := range steps {
		steps[i].ID = i + 1
	}
	return &document.Plan{Cluster: "prod", Recovery: recovery, Steps: steps}
}

// progressOf returns the progress of a run whose first steps are done.
func progressOf(t *testing.T, p *document.Plan, done int) *progress.Tracker {
	t.Helper()
	sequences, err := progress.Group(p)
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(t.TempDir(), p.Cluster, "sha256:0", nil, sequences.StepsFrom)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(j.Close)
	records := []journal.Record{{Type: journal.Begin}}
	for step := 1; step <= done; step++ {
		records = append(records, journal.Record{Type: journal.Intent, Step: step}, journal.Record{Type: journal.Outcome, Step: step})
	}
	for _, r := range records {
		if err := j.Append(r); err != nil {
			t.Fatal(err)
		}
	}
	return progress.Track(p, sequences, j)
}

func TestLockTable(t *testing.T) {
	stop := document.Step{Kind: document.Stop, Node: "m2", Backup: "state", Repository: "nas"}
	verify := document.Step{Kind: document.Verify, Node: "m2", Backup: "state", Repository: "nas"}
	copying := document.Step{Kind: document.CopyBackup, Backup: "state", Repository: "bucket", Copy: &document.Copying{From: "nas"}}
	demote := document.Step{Kind: document.Demote, Node: "m3"}
	backup, onlyCopy := planOf(nil, stop, verify, copying), planOf(nil, copying)
	reshaping, reshapingWithBackup := planOf(nil, demote), planOf(nil, stop, verify, copying, demote)
	recovery := planOf(&document.Recovery{ID: "r"},
		document.Step{Kind: document.Prepare, Node: "m1", Recovery: "r", Repository: "nas"},
		document.Step{Kind: document.Restore, Node: "m1", Recovery: "r", Risk: document.Destructive},
		document.Step{Kind: document.Init, Node: "m1", Recovery: "r", Risk: document.Destructive},
		stop, verify, copying)

	cluster, clusterLater := lockRequirement{deadline: atStart}, lockRequirement{deadline: onceSwarmAnswers}
	required := func(name string) lockRequirement { return lockRequirement{name, false, atStart, forRemainingSteps} }
	optional := func(name string, when lockNeededBy, why lockReason) lockRequirement {
		return lockRequirement{name, true, when, why}
	}
	unused := func(name string) lockRequirement { return optional(name, atStart, toExcludeRunsWithoutManager) }
	copies := optional("bucket", beforeFirstUse, forCopiesOnly)

	for _, c := range []struct {
		name string
		plan *document.Plan
		done int
		at   lockDecisionInputs
		want []lockRequirement
	}{
		{"a backup can do without the repository of its copy", backup, 0, lockDecisionInputs{holdsClusterLock: true},
			[]lockRequirement{cluster, copies, required("nas")}},
		{"a copy alone leaves the cluster to others", onlyCopy, 0, lockDecisionInputs{},
			[]lockRequirement{required("bucket")}},
		{"the cluster's lock stands in for a storage that has none", onlyCopy, 0, lockDecisionInputs{repositoriesWithoutLockSupport: map[string]bool{"bucket": true}},
			[]lockRequirement{cluster, required("bucket")}},
		{"an interrupted try may have left a lock where it has finished", backup, 2, lockDecisionInputs{resumed: true},
			[]lockRequirement{copies, required("nas")}},
		{"a finished run takes its locks to release them", backup, 3, lockDecisionInputs{resumed: true, holdsClusterLock: true},
			[]lockRequirement{cluster, optional("bucket", beforeFirstUse, toExcludeRunsWithoutManager), unused("nas")}},
		{"reshaping locks every repository against runs without a manager", reshaping, 0, lockDecisionInputs{holdsClusterLock: true},
			[]lockRequirement{cluster, unused("away"), unused("bucket"), unused("nas")}},
		{"without the cluster's lock it needs all of them", reshaping, 0, lockDecisionInputs{},
			[]lockRequirement{cluster, required("away"), required("bucket"), required("nas")}},
		{"reshaping needs the repository of a copy too", reshapingWithBackup, 0, lockDecisionInputs{holdsClusterLock: true},
			[]lockRequirement{cluster, unused("away"), required("bucket"), required("nas")}},
		{"without a manager every repository that answers is locked", planOf(recovery.Recovery, recovery.Steps[:3]...), 0, lockDecisionInputs{isClusterLockPending: true},
			[]lockRequirement{clusterLater, optional("bucket", beforeFirstUse, toExcludeRunsWithoutManager), required("nas")}},
		{"a recovery that has replaced nothing waits for its repository", recovery, 1, lockDecisionInputs{resumed: true, isClusterLockPending: true},
			[]lockRequirement{clusterLater, copies, required("nas")}},
		{"once it has, the swarm comes first", recovery, 2, lockDecisionInputs{resumed: true, isClusterLockPending: true},
			[]lockRequirement{clusterLater, optional("bucket", beforeFirstUse, forStepsAfterRecovery), optional("nas", atStart, forStepsAfterRecovery)}},
		{"unless it is given up", recovery, 2, lockDecisionInputs{resumed: true, givenUp: true, isClusterLockPending: true},
			[]lockRequirement{clusterLater, copies, required("nas")}},
		{"the backup after a recovery needs its repository", recovery, 3, lockDecisionInputs{resumed: true, holdsClusterLock: true},
			[]lockRequirement{cluster, copies, required("nas")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.at.repositories = []state.Repository{{Name: "nas", Looked: state.Present}, {Name: "bucket", Looked: state.Present}, {Name: "away"}}
			if got := requiredLocks(c.plan, progressOf(t, c.plan, c.done), c.at); !slices.Equal(got, c.want) {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
		})
	}
}
