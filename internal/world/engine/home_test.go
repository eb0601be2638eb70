package engine

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/world/swarmobjects"
)

const (
	onM2     = `[{"ID": "t1", "NodeID": "m2", "DesiredState": "running", "Status": {"State": "running"}}]`
	noNode   = `[{"ID": "t2", "DesiredState": "running", "Status": {"State": "pending", "Err": "no suitable node"}}]`
	allNodes = `[{"ID": "m1"}, {"ID": "m2"}, {"ID": "m3"}]`
	pinned   = "node.id==m2"
	mark     = "node.id!=io.requeen.home.m2" // true of each node: it says which other constraint is requeen's
)

// databaseService is a service of one task with a volume of its own, as the engine tells it.
func databaseService(mode, placement string) string {
	return strings.NewReplacer(`"Image": "nginx:1@sha256:00",`, `"Image": "nginx:1@sha256:00", "Mounts": [{"Type": "volume", "Source": "pgdata", "Target": "/data"}],`,
		`"Placement": {"Constraints": ["node.labels.zone==a"]},`, placement).Replace(servicesAt(33, "", mode, "").body)
}

// atRest is a service on m2 that was brought to rest, with the scale that it is to have again.
func atRest(t *testing.T, mode, placement string) (l *living, c *Client, scale string) {
	t.Helper()
	return broughtToRest(t, databaseService(mode, placement))
}

func broughtToRest(t *testing.T, service string) (l *living, c *Client, scale string) {
	t.Helper()
	l = livingOf(t, service)
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: allNodes}
	c = l.client()
	scale, err := c.QuiesceService(t.Context(), "web", "")
	if err != nil {
		t.Fatal(err)
	}
	return l, c, scale
}

func constraintsOf(spec map[string]any) []string {
	task := spec["TaskTemplate"].(map[string]any)
	p, _ := task["Placement"].(map[string]any)
	list, _ := p["Constraints"].([]any)
	var out []string
	for _, c := range list {
		out = append(out, c.(string))
	}
	return out
}

// TestAServiceComesBackToItsData: each node has volumes of its own, and a service that gets its scale back
// would start wherever the swarm has the fewest tasks.
func TestAServiceComesBackToItsData(t *testing.T) {
	l, c, _ := atRest(t, `"Replicated": {"Replicas": 1}`, `"Placement": {},`)
	l.answers["GET /tasks"] = answer{body: noNode} // as while m2 is drained
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	last := l.specs[len(l.specs)-1]
	if at(last, "Mode.Replicated.Replicas") != 1.0 || !slices.Contains(constraintsOf(last), pinned) {
		t.Errorf("m2 has its data and takes no task, and the service may start elsewhere: %v", last)
	}
	if s, err := c.ServiceScale(t.Context(), "web"); err != nil || !s.ScaledBack || len(s.Constraints) > 0 {
		t.Errorf("the next plan has to find it: %+v, %v", s, err)
	}
	l.answers["GET /tasks"] = answer{body: strings.Replace(onM2, "{", `{"Spec": `+encoded(t, last["TaskTemplate"])+",", 1)}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	last = l.specs[len(l.specs)-1]
	if constraintsOf(last) != nil || at(last, "Mode.Replicated.Replicas") != 1.0 || len(last["Labels"].(map[string]any)) != 1 {
		t.Errorf("its task is on m2, and it is not what it was: %v", last)
	}
	if d := cmp.Diff(last, l.specs[len(l.specs)-2]); d != "" {
		t.Errorf("docker service rollback leads to something else:\n%s", d)
	}
}

// TestAServiceIsKeptOnNoNodeThatIsGone: the swarm has come out of a backup that was made meanwhile, and its nodes are others.
func TestAServiceIsKeptOnNoNodeThatIsGone(t *testing.T) {
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`))
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: `[{"ID": "new"}]`}
	c := l.client()
	if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	for _, spec := range l.specs[3:] {
		if at(spec, "Mode.Replicated.Replicas") != 1.0 || constraintsOf(spec) != nil {
			t.Errorf("%v", spec)
		}
	}
}

// TestARestoredServiceStartsWhereItsDataAre: they were on m2, and come back on m3.
func TestARestoredServiceStartsWhereItsDataAre(t *testing.T) {
	want := []string{"node.id!=io.requeen.home.m3", "node.id==m3"}
	for _, replicas := range []string{"1", "2"} { // all of its tasks were on m2
		l := livingOf(t, databaseService(`"Replicated": {"Replicas": `+replicas+`}`, `"Placement": {},`))
		l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: allNodes}
		c := l.client()
		if err := c.WithholdService(t.Context(), "web", `{"id":"r1"}`, ""); err != nil {
			t.Fatal(err)
		}
		before := len(l.specs)
		if err := c.ReleaseService(t.Context(), "web", "", "m3", "r1"); err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, constraintsOf(l.specs[before])); d != "" {
			t.Errorf("of %s tasks: %s", replicas, d)
		}
	}
}

// TestNoSpecLosesItsPlacement: every manager that leads crashes, one after the other, when a spec without a placement
// replaces one that tasks were made with, and nothing else of the tasks changes.
func TestNoSpecLosesItsPlacement(t *testing.T) {
	for name, mode := range map[string]string{"replicated": `"Replicated": {"Replicas": 1}`, "global": `"Global": {}`} {
		t.Run(name, func(t *testing.T) {
			l, c, _ := atRest(t, mode, "")
			if err := c.ResumeService(t.Context(), "web", ""); err != nil {
				t.Fatal(err)
			}
			for i, spec := range l.specs[3:] {
				if _, has := spec["TaskTemplate"].(map[string]any)["Placement"]; has {
					t.Errorf("update %d lets tasks start with a placement, and the next deployment by a program that knows none crashes the managers: %v", i+2, spec)
				}
			}
		})
	}
	t.Run("a service that is brought back", func(t *testing.T) {
		var now []swarm.Service
		if err := json.Unmarshal([]byte(databaseService(`"Replicated": {"Replicas": 2}`, `"Placement": {"Constraints": ["node.role==worker"]},`)), &now); err != nil {
			t.Fatal(err)
		}
		was := now[1]
		was.Spec.TaskTemplate.Placement = nil
		r := newReplay(t, "1.51", map[string]answer{"POST /services/s1/update": {body: `{}`}, "GET /tasks": {body: onM2}})
		if err := r.client().replaceService(t.Context(), now[1], &was.Spec, swarmobjects.Swap{}, ""); err != nil {
			t.Fatal(err)
		}
		if sent := fields(t, r.sent("POST /services/s1/update")[0]); at(sent, "TaskTemplate.Placement") == nil {
			t.Errorf("%v", sent)
		}
	})
}

// TestNoServiceIsKeptOnItsNodeForGood: a backup could not scale web back up. RQ codes say what to type by hand: docker service
// scale web=1, then docker service update --label-rm io.requeen.scale web. The constraint to m2 stays, and so they
// do where an older release goes on with the run. No later plan finds them, and once m2 is replaced web never starts.
func TestNoServiceIsKeptOnItsNodeForGood(t *testing.T) {
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {"Constraints": ["`+mark+`", "`+pinned+`"]},`))
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: allNodes}
	c := l.client()
	if s, err := c.ServiceScale(t.Context(), "web"); err != nil || !s.ScaledBack && !s.FormerAtRest {
		t.Errorf("no plan finds that web is kept on m2: %+v, %v", s.ServiceScale, err)
	}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if last := l.specs[len(l.specs)-1]; constraintsOf(last) != nil {
		t.Errorf("web is kept on m2 for good: %v", last)
	}
}

// TestReplacedLabelsKeepNoServiceOnItsNode: the nightly backup has the database at 0, and a pipeline replaces the
// service's labels, as replaceLabels does. The backup scales it back up out of its journal, and the constraint to m2 stays
// without a label that tells whose it is: no later plan finds it. Once m2 is drained or replaced the database never starts.
func TestReplacedLabelsKeepNoServiceOnItsNode(t *testing.T) {
	l, c, scale := atRest(t, `"Replicated": {"Replicas": 1}`, `"Placement": {},`)
	replaceLabels(t, l)
	if err := c.ResumeService(t.Context(), "web", scale); err != nil {
		t.Fatal(err)
	}
	last := l.specs[len(l.specs)-1]
	if at(last, "Mode.Replicated.Replicas") != 1.0 {
		t.Fatalf("web is not back: %v", last)
	}
	s, err := c.ServiceScale(t.Context(), "web")
	if left := constraintsOf(last); len(left) > 0 {
		t.Errorf("the backup is over, and web is kept on m2 for good: %v; a later plan finds it: %v (%v)", left, s.ScaledBack || s.FormerAtRest, err)
	}
}

// TestADeploymentDuringABackupMovesNoHome: the backup has taken the database's task away from m2, and a colleague types
// docker stack deploy, which writes the stack's labels, scale and constraints. The swarm starts a task on m3, on an empty
// volume. requeen takes it away once more, and has to send the database back to m2 afterwards, not to m3.
func TestADeploymentDuringABackupMovesNoHome(t *testing.T) {
	l, c, scale := atRest(t, `"Replicated": {"Replicas": 1}`, `"Placement": {},`)
	l.answers["POST /services/s1/update"].took(mustJSON(t, l.specs[1])) // what the stack's file says
	l.answers["GET /tasks"] = answer{body: `[{"ID": "t2", "NodeID": "m3", "DesiredState": "running", "Status": {"State": "running"}}]`}
	scale, err := c.QuiesceService(t.Context(), "web", scale)
	if err != nil {
		t.Fatal(err)
	}
	before := len(l.specs)
	if err := c.ResumeService(t.Context(), "web", scale); err != nil {
		t.Fatal(err)
	}
	if starts := constraintsOf(l.specs[before]); !slices.Equal(starts, []string{mark, pinned}) {
		t.Errorf("the data are on m2, and web may start on %v alone", starts)
	}
}

// TestAServiceThatFailsAtItsStartStaysWithItsData: a backup has brought an application and its database to rest, and scales the
// application up first. It ends at once, since there is no database yet. The swarm replaces its task, and places the new one
// by the service's spec as it is then (swarmkit, restart.go: NewTask with no node): where the constraint has gone already,
// on the node with the fewest tasks, on an empty volume. So it is with a node that is about to go down: it is given the task,
// and never starts it.
func TestAServiceThatFailsAtItsStartStaysWithItsData(t *testing.T) {
	l, c, _ := atRest(t, `"Replicated": {"Replicas": 1}`, `"Placement": {},`)
	l.answers["GET /tasks"] = answer{body: `[{"ID": "t2", "NodeID": "m2", "DesiredState": "running", "Status": {"State": "assigned"}}]`}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if last := l.specs[len(l.specs)-1]; !slices.Contains(constraintsOf(last), pinned) {
		t.Errorf("its task has a node and does not run yet, and the next one may start anywhere: %v", constraintsOf(last))
	}
	l.answers["GET /tasks"] = answer{body: onM2}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if last := l.specs[len(l.specs)-1]; constraintsOf(last) != nil {
		t.Errorf("it runs, and is kept on m2: %v", constraintsOf(last))
	}
}

// TestADatabaseInADirectoryComesBackToIt: a swarm of one manager has grown to three. Its database has /srv/pg of its host
// mounted, as in a backup's directory block, and was never tied to m1: it never had to leave it. The first nightly backup scales
// it to 0 and back, and the swarm starts it where the fewest tasks are: without /srv/pg, or in another one.
func TestADatabaseInADirectoryComesBackToIt(t *testing.T) {
	l, c, _ := broughtToRest(t, strings.Replace(databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`),
		`{"Type": "volume", "Source": "pgdata",`, `{"Type": "bind", "Source": "/srv/pg",`, 1))
	before := len(l.specs)
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if starts := constraintsOf(l.specs[before]); !slices.Contains(starts, pinned) {
		t.Errorf("/srv/pg of m2 has its data, and it may start on any node: %v", starts)
	}
}
