package engine

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// startedWith are the constraints with which a service gets its scale back, as its first task is placed by them.
func startedWith(t *testing.T, l *living, from int) []string {
	t.Helper()
	for _, spec := range l.specs[from:] {
		if at(spec, "Mode.Replicated.Replicas") == 1.0 {
			return constraintsOf(spec)
		}
	}
	t.Fatal("it has no scale again")
	return nil
}

// TestAServiceWithAConstraintThatIsNotJudgedComesBackToItsData: a swarm of Raspberry Pis and of x86
// machines says in its stacks for which its images are. Each of two machines may run the database. What
// can't be judged keeps it from none, so that it is tied to the one with its volume.
func TestAServiceWithAConstraintThatIsNotJudgedComesBackToItsData(t *testing.T) {
	for _, constraint := range []string{"node.platform.arch==x86_64", "node.ip==10.0.0.0/24", "engine.labels.storage==ssd"} {
		t.Run(constraint, func(t *testing.T) {
			l, c, _ := atRest(t, `"Replicated": {"Replicas": 1}`, `"Placement": {"Constraints": ["`+constraint+`"]},`)
			before := len(l.specs)
			if err := c.ResumeService(t.Context(), "web", ""); err != nil {
				t.Fatal(err)
			}
			if starts := startedWith(t, l, before); state.HomeIn(starts) != "m2" {
				t.Errorf("its volume is on m2, and it may start on each node that fulfils %v", starts)
			}
		})
	}
}

// TestAServiceComesBackToItsDataThoughTheOtherNodeWasAway: two nodes may run the database. While its
// backup begins, the other one restarts or is drained. It is back before the data are read, and has the
// fewest tasks, but not the volume.
func TestAServiceComesBackToItsDataThoughTheOtherNodeWasAway(t *testing.T) {
	const m2 = `{"ID": "m2", "Spec": {"Availability": "active"}, "Status": {"State": "ready"}}`
	for name, m3 := range map[string]string{
		"it restarts":   `{"ID": "m3", "Spec": {"Availability": "active"}, "Status": {"State": "down"}}`,
		"it is drained": `{"ID": "m3", "Spec": {"Availability": "drain"}, "Status": {"State": "ready"}}`,
	} {
		t.Run(name, func(t *testing.T) {
			l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`))
			l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: `[` + m2 + `, ` + m3 + `]`}
			c := l.client()
			if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
				t.Fatal(err)
			}
			l.answers["GET /nodes"] = answer{body: `[` + m2 + `, ` + strings.ReplaceAll(m2, "m2", "m3") + `]`}
			before := len(l.specs)
			if err := c.ResumeService(t.Context(), "web", ""); err != nil {
				t.Fatal(err)
			}
			if starts := startedWith(t, l, before); state.HomeIn(starts) != "m2" {
				t.Errorf("its volume is on m2, m3 is back, and it may start on both: %v", starts)
			}
		})
	}
}

// TestNoServiceIsTakenFromAPausedNode: m2 is paused, and keeps the tasks that it has. One of them has a
// directory of m2 mounted, and could not start there again.
func TestNoServiceIsTakenFromAPausedNode(t *testing.T) {
	l := livingOf(t, strings.Replace(databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`),
		`{"Type": "volume", "Source": "pgdata",`, `{"Type": "bind", "Source": "/srv/pg",`, 1))
	l.answers["GET /tasks"] = answer{body: onM2}
	l.answers["GET /nodes"] = answer{body: `[{"ID": "m1"}, {"ID": "m2", "Spec": {"Availability": "pause"}, "Status": {"State": "ready"}}, {"ID": "m3"}]`}
	_, err := l.client().QuiesceService(t.Context(), "web", "")
	if err == nil {
		t.Errorf("it runs on m2, which takes no new task, and is scaled to 0 and tied to m2: %s", inShort(l.specs[len(l.specs)-1]))
	}
}

// TestAServiceFindsItsNodeThatHasJoinedAnew: a power cut ends a backup that has the database of m2 at rest, and damages m2's swarm
// directory. Its state is moved aside, as requeen says, and m2 joins anew: with its volumes, and under another ID. A service that is
// tied to the old one would start nowhere.
func TestAServiceFindsItsNodeThatHasJoinedAnew(t *testing.T) {
	node := func(id, hostname, status string) string {
		return `{"ID": "` + id + `", "Description": {"Hostname": "` + hostname + `"}, "Spec": {"Availability": "active"}, "Status": {"State": "` + status + `", "Addr": "10.0.0.` + id[1:2] + `"}}`
	}
	others := node("m1", "m1", "ready") + `, ` + node("m3", "m3", "ready")
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`))
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: `[` + others + `, ` + node("m2", "m2", "ready") + `]`}
	c := l.client()
	if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: `[]`}, answer{body: `[` + others + `, ` + node("m2", "m2", "down") + `, ` + node("m2new", "m2", "ready") + `]`}
	before := len(l.specs)
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if starts := startedWith(t, l, before); state.HomeIn(starts) != state.HomeNamed("m2") {
		t.Errorf("m2 has its volume and is back as m2new, and it may start on each node that fulfils %v", starts)
	}
}
