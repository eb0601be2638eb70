package health

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

var began = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// observed returns a swarm in which m1 takes tasks, w1 is drained, and w2 is down.
func observed(services ...state.Application) *state.State {
	st := &state.State{ObservedAt: began, Hosts: []state.Host{{Name: "m1"}}, Swarm: &state.Swarm{Nodes: []state.SwarmNode{
		{ID: "m1", Hostname: "m1", Status: "ready", Availability: "active"},
		{ID: "w1", Hostname: "w1", Status: "ready", Availability: "drain"},
		{ID: "w2", Hostname: "w2", Status: "down", Availability: "active"},
	}}}
	for _, a := range services {
		if a.Name = "db"; a.Mode == "" {
			a.Mode = state.ModeReplicated
		}
		st.Swarm.Applications = append(st.Swarm.Applications, a)
	}
	return st
}

func declaring(availability string) map[string]DeclaredNode {
	return map[string]DeclaredNode{"m1": {Name: "m1"}, "w1": {Name: "w1", Availability: availability}, "w2": {Name: "w2"}}
}

func owing(d state.Debt) state.Owed {
	d.Name, d.Action, d.Run = "db", state.ActionRestarted, "run"
	return state.Owed{Debts: []state.Debt{d}}
}

var (
	running  = state.PlannedTask{ID: "t1", Slot: 1, NodeID: "m1", Running: true}
	fromW1   = state.PlannedTask{ID: "t2", Slot: 2, FormerNodeID: "w1"}
	onlyOnW1 = state.Application{Replicas: 1, Constraints: []string{"node.id==w1"}, Tasks: []state.PlannedTask{fromW1}}
	oneOfTwo = state.Application{Replicas: 2, Tasks: []state.PlannedTask{running, fromW1}, Failure: "no suitable node (host-mode port already in use on 1 node)"}
)

func crashing(since time.Duration, isUp bool) state.Application {
	return state.Application{Replicas: 1, Failure: "task: non-zero exit (1)", CrashedAt: began, ShortSince: began.Add(-since),
		Tasks: []state.PlannedTask{{ID: "t9", Slot: 1, NodeID: "m1", Running: isUp, Crashes: 4, OutlastsAt: began}}}
}

func TestWhatFailsApplyAndStatus(t *testing.T) {
	const never, ifStrict, always = "never", "if strict", "always"
	tied := onlyOnW1
	tied.Constraints = state.WithHome(nil, "w1")
	stray := map[string]MisplacedService{"db": {Text: "runs on m1 without volume.db.", Remedy: "send it back", MissingSourceIDs: []string{"volume.db"}}}
	runs := state.Application{Replicas: 1, Tasks: []state.PlannedTask{running}, Mounts: []state.DataMount{{Type: state.MountVolume, Source: "db"}}}
	for name, c := range map[string]struct {
		service  state.Application
		expected Expected
		state    State
		fails    bool
		problem  string
		says     string
	}{
		"it runs":                   {runs, Expected{Owed: owing(state.Debt{Replicas: 1})}, Runs, false, never, ""},
		"it has 0 replicas":         {state.Application{}, Expected{Owed: owing(state.Debt{Replicas: 1})}, Idle, false, never, ""},
		"it has finished":           {state.Application{Replicas: 1, Finished: true, LastTaskAt: began}, Expected{Owed: owing(state.Debt{Since: began})}, Finished, false, never, ""},
		"the run has ended it":      {state.Application{Replicas: 1, Finished: true, Completed: 1, RestartCondition: "on-failure", LastTaskAt: began.Add(-time.Hour)}, Expected{Owed: owing(state.Debt{Since: began})}, GivenUp, true, always, "docker service update --force db"},
		"it ends at its restart":    {state.Application{Replicas: 1, Finished: true, Completed: 1, RestartCondition: "on-failure", LastTaskAt: began}, Expected{Owed: owing(state.Debt{MustStay: true})}, GivenUp, true, always, "its restart condition"},
		"attempts are used up":      {state.Application{Replicas: 1, MaxAttempts: 3, ShortSince: began.Add(-Grace)}, Expected{}, GivenUp, false, ifStrict, "its 3 restart attempts"},
		"it waits as declared":      {onlyOnW1, Expected{DeclaredNodesByID: declaring("drain"), Owed: owing(state.Debt{MayWait: true})}, Waits, false, never, "w1, which is drained"},
		"the drain is reverted":     {onlyOnW1, Expected{DeclaredNodesByID: declaring(""), Owed: owing(state.Debt{MayWait: true})}, Short, true, always, `availability = "active" in node "w1"`},
		"an older release's tie":    {tied, Expected{DeclaredNodesByID: declaring("")}, Short, true, always, "requeen has stopped it"},
		"no node has room for it":   {state.Application{Replicas: 1, Tasks: []state.PlannedTask{{Slot: 1}}, Failure: "no suitable node (insufficient resources on 1 node)"}, Expected{DeclaredNodesByID: declaring("drain")}, Short, false, always, "insufficient resources"},
		"its data are not restored": {runs, Expected{Owed: owing(state.Debt{FaultRuns: []string{"t0"}}.WithFaults(state.Fault{Kind: state.FaultNoFiles, Text: "It has no files."}))}, Differs, true, always, "It has no files."},
		"drained by hand":           {onlyOnW1, Expected{DeclaredNodesByID: declaring("")}, Short, false, always, "is down"},
		"its node is down":          {state.Application{Replicas: 1, Constraints: []string{"node.id==w2"}, Tasks: []state.PlannedTask{{Slot: 1}}}, Expected{}, Short, false, always, state.ReplaceLostHostAdvice("w2")},
		"a replica waits":           {oneOfTwo, Expected{DeclaredNodesByID: declaring("drain"), Owed: owing(state.Debt{Replicas: 2, MayWait: true})}, Waits, false, never, "has 1 of 2 replicas"},
		"it was to restart":         {oneOfTwo, Expected{DeclaredNodesByID: declaring("drain"), Owed: owing(state.Debt{Replicas: 2})}, Waits, true, always, "has 1 of 2 replicas"},
		"it lacked one before":      {oneOfTwo, Expected{DeclaredNodesByID: declaring(""), Owed: owing(state.Debt{Replicas: 1, AllPlaced: true})}, Short, false, never, ""},
		"a young crash":             {crashing(time.Minute, false), Expected{}, Crashes, false, never, "non-zero exit (1)"},
		"a lasting crash":           {crashing(Grace, false), Expected{}, Crashes, false, ifStrict, "docker service logs db"},
		"between two crashes":       {crashing(Grace, true), Expected{Owed: owing(state.Debt{Replicas: 1})}, Crashes, true, always, ""},
		"a run is at work":          {crashing(Grace, false), Expected{Owed: owing(state.Debt{Replicas: 1}), ActiveRunDigest: "run"}, Crashes, false, never, ""},
		"another is at work":        {crashing(Grace, false), Expected{Owed: owing(state.Debt{Replicas: 1}), ActiveRunDigest: "backup"}, Crashes, true, always, ""},
		"its image is missing":      {state.Application{Replicas: 1, Image: "app:2", Failure: "No such image: app:2", Tasks: []state.PlannedTask{{Slot: 1, NodeID: "m1"}}}, Expected{}, Short, false, always, "the image app:2 is missing"},
		"a system file is missing": {state.Application{Replicas: 1, Failure: "bind source path does not exist: /etc/timezone",
			Mounts: []state.DataMount{{Type: state.MountBind, Source: "/etc/timezone"}}, Tasks: []state.PlannedTask{{Slot: 1, NodeID: "m1"}},
		}, Expected{}, Short, false, always, "so no backup has it"},
		"its update is paused":  {state.Application{Replicas: 1, Update: "paused", Tasks: []state.PlannedTask{running, {Slot: 1, NodeID: "m1", Crashes: 4}}}, Expected{}, UpdateStuck, false, never, "docker service rollback db"},
		"it lacks its data":     {runs, Expected{MisplacedByService: stray}, WithoutData, true, always, "-approve=RQ188:volume.db"},
		"they are given up":     {runs, Expected{MisplacedByService: stray, Owed: state.Owed{GivenUp: []string{"volume.db"}}}, Runs, false, never, ""},
		"restored elsewhere":    {runs, Expected{Owed: owing(state.Debt{Volumes: []state.NodeVolume{{Volume: "db", Node: "w1"}}})}, WithoutData, true, always, "the volume db is on w1"},
		"it differs":            {runs, Expected{Owed: owing(state.Debt{FaultRuns: []string{"t1"}}.WithFaults(state.Fault{Kind: state.FaultImage, Text: "It has another image."}))}, Differs, true, always, "-approve=RQ451:service.db"},
		"it was deployed since": {runs, Expected{Owed: owing(state.Debt{FaultRuns: []string{"t0"}}.WithFaults(state.Fault{Kind: state.FaultImage, Text: "It has another image."}))}, Runs, false, never, ""},
		"a global one waits":    {state.Application{Mode: state.ModeGlobal, Constraints: []string{"node.id==w1"}}, Expected{DeclaredNodesByID: declaring("drain")}, Waits, false, never, ""},
		"a global one is idle":  {state.Application{Mode: state.ModeGlobal, Constraints: []string{"node.platform.os==windows"}}, Expected{}, Idle, false, never, ""},
		"a global one runs":     {state.Application{Mode: state.ModeGlobal, Tasks: []state.PlannedTask{{ID: "t1", NodeID: "m1", Running: true}, {ID: "t2", NodeID: "w2"}}}, Expected{}, Runs, false, never, ""},
	} {
		f := Judge(observed(c.service), c.expected)[0]
		problem := map[[2]bool]string{{false, false}: never, {false, true}: ifStrict, {true, true}: always}[[2]bool{f.IsProblem(false), f.IsProblem(true)}]
		text := f.Text() + " " + f.Remedy + " " + f.GiveUp
		if f.State != c.state || f.Fails() != c.fails || problem != c.problem || !strings.Contains(text, c.says) {
			t.Errorf("%s: %s, fails: %v, a problem: %s: %s", name, f.State, f.Fails(), problem, text)
		}
		if f.Fails() && f.GiveUp == "" {
			t.Errorf("%s: it can't be given up", name)
		}
	}
}

func TestAPinToANodeThatNoLongerExistsHasACommand(t *testing.T) {
	for name, c := range map[string]struct {
		pin, want string
		isHome    bool
	}{
		"its entry was removed":      {"node.id==gone", "--constraint-rm node.id==gone --constraint-add node.hostname==m1 db", true},
		"it has a new hostname":      {"node.hostname==old", "--constraint-rm node.hostname==old --constraint-add node.hostname==m1 db", true},
		"its home is not known":      {"node.id==gone", "--constraint-rm node.id==gone --constraint-add node.id==ID db", false},
		"its host has joined again":  {"node.id==left", "--constraint-rm node.id==left --constraint-add node.id==anew db", false},
		"another host is its double": {"node.id==w2", "Bring w2 back", false},
	} {
		st := observed(state.Application{Replicas: 1, Constraints: []string{c.pin}, Tasks: []state.PlannedTask{{Slot: 1}}})
		st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: "left", Hostname: "w3", Addr: "10.0.0.3", Status: "down"},
			state.SwarmNode{ID: "anew", Hostname: "w3", Addr: "10.0.0.3", Status: "ready"}, state.SwarmNode{ID: "double", Hostname: "w2", Addr: "10.0.0.4", Status: "ready"})
		expected := Expected{DeclaredNodesByID: declaring("")}
		if c.isHome {
			expected.DataNodesByService = map[string][]*state.SwarmNode{"db": {&st.Swarm.Nodes[0]}}
		}
		if f := Judge(st, expected)[0]; !strings.Contains(strings.ReplaceAll(f.Remedy, "'", ""), c.want) {
			t.Errorf("%s: %s %s", name, f.Text(), f.Remedy)
		}
	}
}

func TestAServiceThatARunHasStoppedIsOwed(t *testing.T) {
	for remedy, stop := range map[string]func(*state.Swarm){
		"To start it again: requeen apply": func(s *state.Swarm) { s.Services = []state.ServiceScale{{Name: "db", Scale: "1"}} },
		"To continue: requeen apply":       func(s *state.Swarm) { s.Restores = []state.RestoreRecord{{Services: map[string]string{"db": "1"}}} },
		"requeen apply -cut-over": func(s *state.Swarm) {
			s.Move = &state.Move{Phase: state.MoveRestoring, Services: []state.MovedService{{Name: "db", Scale: "1", Ran: true}}}
		},
	} {
		st := observed(state.Application{})
		stop(st.Swarm)
		if f := Judge(st, Expected{})[0]; f.State != Stopped || !f.Fails() || !strings.HasSuffix(f.Remedy, remedy) {
			t.Errorf("%s: %+v", remedy, f)
		}
	}
}

func TestNoFindingRepeatsTheEnginesReason(t *testing.T) {
	a := crashing(Grace, false)
	a.Failure = `starting container failed: exec: "--password=hunter2": not found`
	if f := Judge(observed(a), Expected{})[0]; strings.Contains(f.Text()+f.Remedy, "hunter2") || !strings.Contains(f.Reason(), "not found") {
		t.Errorf("%+v", f)
	}
}

func TestADebtIsSettledOnlyOnceItIsKept(t *testing.T) {
	record := owing(state.Debt{Replicas: 2, MayWait: true})
	runs := state.Application{Replicas: 1, Tasks: []state.PlannedTask{running}}
	later := owing(state.Debt{Replicas: 1})
	for name, c := range map[string]struct {
		services  []state.Application
		activeRun string
		now       state.Owed
		stays     bool
	}{
		"it waits as planned":         {[]state.Application{oneOfTwo}, "", record, true},
		"it is scaled to what runs":   {[]state.Application{runs}, "", record, false},
		"it is removed":               {nil, "", record, false},
		"its run is still at work":    {[]state.Application{runs}, "run", record, true},
		"another run has promised it": {[]state.Application{runs}, "", later, true},
	} {
		expected := Expected{DeclaredNodesByID: declaring("drain"), Owed: record, ActiveRunDigest: c.activeRun}
		if left := RemovePassedChecks(c.now, expected, Judge(observed(c.services...), expected)); len(left.Debts) == 1 != c.stays {
			t.Errorf("%s: %+v", name, left)
		}
	}
	if merged := MergePendingChecks(&record, later).Debts; len(merged) != 1 || merged[0].Replicas != 2 || !merged[0].MayWait {
		t.Errorf("a later run has lowered a debt: %+v", merged)
	}
}

func TestAPartThatARestoreLacksStaysOwedUntilItIsRestored(t *testing.T) {
	record := state.Owed{Debts: []state.Debt{state.Debt{Action: state.ActionRestored, Run: "first"}.WithFaults(
		state.NewNotRestoredFault("a is not restored.", "volume.a"), state.NewNotRestoredFault("ab is not restored.", "volume.ab"))}}
	for _, part := range []string{"volume.a", "volume.ab"} {
		record = MergePendingChecks(&record, state.Owed{Debts: []state.Debt{{Action: state.ActionRestored, Run: part}}})
		failing := FindingsThatFailApply(Judge(observed(), Expected{Owed: record}))
		if len(failing) != 1 || failing[0].GiveUp != "requeen apply -approve=RQ451:restore" || len(RemovePassedChecks(record, Expected{Owed: record}, failing).Debts) != 1 {
			t.Errorf("before %s is restored: %+v", part, failing)
		}
		record = MergePendingChecks(&record, state.Owed{Restored: []string{part}})
	}
	if failing := FindingsThatFailApply(Judge(observed(), Expected{Owed: record})); len(failing) > 0 {
		t.Errorf("after both restores: %+v", failing)
	}
}

func TestAnOwedContainerThatHasJustStartedDoesNotCount(t *testing.T) {
	for _, isStarting := range []bool{false, true} {
		st := observed()
		st.Hosts[0].Storage = &state.Storage{Containers: []state.LocalContainer{{Name: "db", Running: true, IsStarting: isStarting}}}
		if f := Judge(st, Expected{Owed: owing(state.Debt{Node: "m1"})})[0]; f.Fails() != isStarting {
			t.Errorf("%+v", f)
		}
	}
}

func TestDataStayGivenUpOnlyUntilTheirOwnServiceStarts(t *testing.T) {
	record := state.Owed{GivenUp: []string{"volume.*"}}
	judged := Expected{Owed: record, SourceIDsByService: map[string][]string{"db": {"volume.db"}, "web": {"volume.uploads"}}}
	findings := []Finding{{Name: "db", State: Short, Debt: &state.Debt{}}, {Name: "web", State: Runs, Running: 1}}
	if left := RemovePassedChecks(record, judged, findings).GivenUp; len(left) != 1 || left[0] != "volume.db" {
		t.Errorf("still given up are %v", left)
	}
}
