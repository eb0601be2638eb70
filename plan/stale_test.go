package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// planned is a plan of a due backup on m2 of n managers, and what it was made
// from.
func planned(t *testing.T, n int, backup bool, edit func(*state.State)) (*document.Plan, *state.State) {
	t.Helper()
	st := plantest.Observed(n)
	if edit != nil {
		edit(st)
	}
	p, err := plan.Build(plan.Input{Config: plantest.Literal(n, "state"), State: st, Now: plantest.ObservedAt, ToolVersion: "test", Backup: backup})
	if err != nil {
		t.Fatal(err)
	}
	return p, st
}

func keepsOld(st *state.State) { plantest.Keep(st, plantest.Aged(30*time.Hour)) }

// staleCases change one thing after the plan was made.
var staleCases = map[string]struct {
	managers int
	before   func(*state.State)
	after    func(*state.State)
	done     stale.Done
	want     []stale.ChangeKind
	says     string
}{
	"nothing":       {managers: 3, after: func(*state.State) {}},
	"a task moved":  {managers: 3, after: func(st *state.State) { plantest.Member(st, "m2").RunningTasks = 9 }},
	"time passed":   {managers: 3, after: func(st *state.State) { st.ObservedAt = st.ObservedAt.Add(time.Hour); st.Swarm.VersionIndex = 5000 }},
	"a worker left": {managers: 3, after: func(st *state.State) { st.Swarm.Nodes = st.Swarm.Nodes[:3] }},
	"another follower leads": {managers: 3, after: func(st *state.State) {
		plantest.Member(st, "m1").Leader, plantest.Member(st, "m3").Leader = false, true
	}},
	"a manager came back":          {managers: 5, before: func(st *state.State) { plantest.Drop(st, "m5") }, after: func(st *state.State) { plantest.Member(st, "m5").Reachability = "reachable" }},
	"ssh to another manager fails": {managers: 3, after: func(st *state.State) { st.Host("m3").Looked = state.Absent }},
	"the one to stop leads": {managers: 3, after: func(st *state.State) {
		plantest.Member(st, "m1").Leader, plantest.Member(st, "m2").Leader = false, true
	},
		want: []stale.ChangeKind{stale.LeaderMoved}, says: "m2 is the leader now"},
	"it leads, but was stopped already": {managers: 3, after: func(st *state.State) {
		plantest.Member(st, "m1").Leader, plantest.Member(st, "m2").Leader = false, true
	},
		done: stale.Done{Steps: 3}},
	"a manager was lost": {managers: 3, after: func(st *state.State) { plantest.Drop(st, "m3") },
		want: []stale.ChangeKind{stale.ManagerLost}, says: "Manager m3 can't be reached any more"},
	"the node in hand is down": {managers: 3, after: func(st *state.State) { plantest.Down(st, "m2") }, done: stale.Done{Steps: 1, Node: "m2"}},
	"the only manager is in hand": {managers: 1, after: func(st *state.State) { plantest.Down(st, "m1"); plantest.Silent(st, "no answer") },
		done: stale.Done{Steps: 1, Node: "m1"}},
	"the only manager is gone": {managers: 1, after: func(st *state.State) { plantest.Down(st, "m1"); plantest.Silent(st, "no answer") },
		want: []stale.ChangeKind{stale.SwarmGone}, says: "No manager of the swarm answers"},
	"nobody answers while m2 is in hand": {managers: 3, after: func(st *state.State) { plantest.Silent(st, "no answer") },
		done: stale.Done{Steps: 1, Node: "m2"}, want: []stale.ChangeKind{stale.SwarmGone}},
	"a manager joined": {managers: 3, after: func(st *state.State) { st.Swarm.Nodes = plantest.Observed(4).Swarm.Nodes },
		want: []stale.ChangeKind{stale.VotersChanged}, says: "m4"},
	"a manager was demoted": {managers: 3, after: func(st *state.State) {
		m := plantest.Member(st, "m3")
		m.Role, m.Reachability, m.ManagerAddr = "worker", "", ""
	}, want: []stale.ChangeKind{stale.VotersChanged}, says: "m3 is no longer a manager"},
	"another swarm":                 {managers: 3, after: func(st *state.State) { st.Swarm.ID = "an0ther" }, want: []stale.ChangeKind{stale.SwarmChanged}, says: "an0ther"},
	"another epoch":                 {managers: 3, after: func(st *state.State) { st.Swarm.Epoch = "b" }, want: []stale.ChangeKind{stale.SwarmChanged}, says: "epoch"},
	"auto-lock":                     {managers: 3, after: func(st *state.State) { st.Swarm.Autolock = true }, want: []stale.ChangeKind{stale.SwarmChanged}, says: "Auto-lock is on"},
	"the newest object was removed": {managers: 3, after: func(st *state.State) { st.Swarm.VersionIndex = 12 }},
	"another machine":               {managers: 3, after: func(st *state.State) { st.Host("m2").MachineID = "x" }, want: []stale.ChangeKind{stale.HostChanged}, says: "machine x"},
	"another host key": {managers: 3, after: func(st *state.State) { st.Host("m2").HostKey = "SHA256:x" },
		want: []stale.ChangeKind{stale.HostChanged}, says: "host key"},
	"another host key of the same machine": {managers: 3, after: func(st *state.State) {
		h := st.Host("m2")
		h.HostKeys = []string{h.HostKey, "SHA256:x"}
		h.HostKey = "SHA256:x"
	}},
	"looked at from the host itself": {managers: 3, after: func(st *state.State) { st.Host("m2").HostKey = "" }},
	"another node ID": {managers: 3, after: func(st *state.State) { st.Host("m2").Engine.NodeID = "x" },
		want: []stale.ChangeKind{stale.HostChanged}, says: "node ID"},
	"another machine where nothing is to be done": {managers: 3, after: func(st *state.State) { st.Host("m3").MachineID = "x" }},
	"another machine after the last step":         {managers: 3, after: func(st *state.State) { st.Host("m2").MachineID = "x" }, done: stale.Done{Steps: 4}},
	"the host is gone": {managers: 3, after: func(st *state.State) { st.Host("m2").Looked = state.Absent },
		want: []stale.ChangeKind{stale.HostGone}, says: "m2"},
	"a run began elsewhere": {managers: 3, after: func(st *state.State) {
		r := plantest.CutRun(time.Minute)
		r.UnitActive = true
		st.Host("m3").Runs = []state.HostRun{r}
	}, want: []stale.ChangeKind{stale.RunBegun}, says: "m3"},
	"a cut run was removed": {managers: 3, before: func(st *state.State) { st.Host("m2").Runs = []state.HostRun{plantest.CutRun(time.Minute)} },
		after: func(st *state.State) { st.Host("m2").Runs = nil }, want: []stale.ChangeKind{stale.RunGone}},
	"the repository is gone": {managers: 3, after: func(st *state.State) { st.Repositories[0].Looked = state.Absent },
		want: []stale.ChangeKind{stale.RepositoryGone}},
	"somebody made the backup": {managers: 3, before: keepsOld, after: func(st *state.State) { plantest.Keep(st, plantest.Aged(time.Minute), plantest.Aged(30*time.Hour)) },
		want: []stale.ChangeKind{stale.AlreadyDone}},
	"somebody made one that is suspect": {managers: 3, before: keepsOld, after: func(st *state.State) {
		b := plantest.Aged(time.Minute)
		b.Suspect = []string{"few objects"}
		plantest.Keep(st, b, plantest.Aged(30*time.Hour))
	}},
	"somebody stored an old one":         {managers: 3, before: keepsOld, after: func(st *state.State) { plantest.Keep(st, plantest.Aged(25*time.Hour), plantest.Aged(30*time.Hour)) }},
	"the backup is this plan's, in hand": {managers: 3, before: keepsOld, after: func(st *state.State) { plantest.Keep(st, plantest.Aged(time.Minute)) }, done: stale.Done{Steps: 3}},
}

func TestStale(t *testing.T) {
	for name, c := range staleCases {
		t.Run(name, func(t *testing.T) {
			p, st := planned(t, c.managers, false, c.before)
			now := copied(st)
			c.after(&now)
			changes := stale.Changes(p, &now, c.done)
			var kinds []stale.ChangeKind
			for _, change := range changes {
				kinds = append(kinds, change.Kind)
				if change.Remedy == "" || !strings.HasSuffix(change.Text, ".") {
					t.Errorf("a change is not whole: %+v", change)
				}
			}
			if !slices.Equal(kinds, c.want) {
				t.Fatalf("%v, want %v: %+v", kinds, c.want, changes)
			}
			if len(changes) > 0 && !strings.Contains(changes[0].Text, c.says) {
				t.Errorf("%q does not say %q", changes[0].Text, c.says)
			}
			if want := len(c.want) > 0 && c.want[0] != stale.AlreadyDone; stale.Is(changes) != want {
				t.Errorf("stale is %v", !want)
			}
		})
	}
}

// TestAskedBackupIsDoneByLaterOnesOnly: who asked for a backup now is not given
// one that was taken before.
func TestAskedBackupIsDoneByLaterOnesOnly(t *testing.T) {
	p, st := planned(t, 3, true, func(st *state.State) { plantest.Keep(st, plantest.Aged(3*time.Hour)) })
	before, after := copied(st), copied(st)
	plantest.Keep(&before, plantest.Aged(time.Minute), plantest.Aged(3*time.Hour))
	after.ObservedAt = plantest.ObservedAt.Add(time.Hour)
	plantest.Keep(&after, plantest.Aged(-30*time.Minute), plantest.Aged(3*time.Hour))
	if stale.Satisfied(p, &before, "state") {
		t.Error("satisfied by a backup from before the plan")
	}
	if !stale.Satisfied(p, &after, "state") {
		t.Error("not satisfied by a backup from after the plan")
	}
	if stale.Satisfied(p, &after, "another") {
		t.Error("a block that the plan does not know is satisfied")
	}
}

// TestAlreadyDoneNeverSkipsARescue: what starts a manager that a cut run left
// down runs whoever made the backup.
func TestAlreadyDoneNeverSkipsARescue(t *testing.T) {
	p, st := planned(t, 3, false, func(st *state.State) {
		r := plantest.CutRun(time.Minute)
		r.Phase, r.StartedAt = state.PhaseCopied, time.Time{}
		st.Host("m2").Runs = []state.HostRun{r}
		plantest.Down(st, "m2")
	})
	if have := plantest.StepsOf(p); have != "start m2, verify m2" {
		t.Fatal(have)
	}
	now := copied(st)
	plantest.Keep(&now, plantest.Aged(30*time.Second))
	changes := stale.Changes(p, &now, stale.Done{})
	if len(changes) != 1 || changes[0].Kind != stale.AlreadyDone || !slices.Equal(changes[0].Steps, []int{2}) {
		t.Errorf("%+v", changes)
	}
}
