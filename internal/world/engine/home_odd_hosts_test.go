package engine

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// listed is a node as the engine lists it.
func listed(id, hostname, availability, status string) string {
	return `{"ID": "` + id + `", "Description": {"Hostname": "` + hostname + `"}, "Spec": {"Availability": "` + availability + `"}, "Status": {"State": "` + status + `"}}`
}

// TestAServiceFindsItsNodeOnceItsOldEntryIsRemoved: a power cut ends a backup that has the database of
// m2 at rest, and leaves m2's node certificate empty. m2 joins as a new node, and its old entry is
// removed. The database waits for m2 by its hostname.
func TestAServiceFindsItsNodeOnceItsOldEntryIsRemoved(t *testing.T) {
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`))
	others := listed("m1", "m1", "active", "ready") + `, ` + listed("m3", "m3", "active", "ready")
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: `[` + others + `, ` + listed("m2", "m2", "active", "ready") + `]`}
	c := l.client()
	if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	for _, m2 := range []string{listed("m2", "m2", "active", "down"), listed("m2new", "m2", "active", "ready")} {
		l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: noNode}, answer{body: `[` + others + `, ` + m2 + `]`}
		if err := c.ResumeService(t.Context(), "web", ""); err != nil {
			t.Fatal(err)
		}
	}
	last := constraintsOf(l.specs[len(l.specs)-1])
	if home := state.HomeIn(last); home != "m2new" && home != state.HomeNamed("m2") {
		t.Errorf("m2 has its volume and is back as m2new, and it may start on each node that fulfils %v", last)
	}
}

// TestAServiceGoesToNoCloneOfItsNode: two machines were cloned from one image, and both are called
// debian. The one with the database restarts while its backup is made. The other one has no volume for
// it.
func TestAServiceGoesToNoCloneOfItsNode(t *testing.T) {
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 1}`, `"Placement": {},`))
	m1 := listed("m1", "debian", "active", "ready")
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: `[` + m1 + `, ` + listed("m2", "debian", "active", "ready") + `]`}
	c := l.client()
	if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: `[]`}, answer{body: `[` + m1 + `, ` + listed("m2", "debian", "active", "down") + `]`}
	before := len(l.specs)
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if starts := startedWith(t, l, before); state.HomeIn(starts) != "m2" {
		t.Errorf("its volume is on m2, which restarts, and it may start on each node that fulfils %v", starts)
	}
}

// TestAPausedNodeKeepsNoBackupFromBeingMade: m2 is paused, and a service that rests for a backup has a
// task there. It has no data of m2, and can start on m1 and m3: its images are for one platform, or it
// reads /etc/localtime, as every second stack does.
func TestAPausedNodeKeepsNoBackupFromBeingMade(t *testing.T) {
	nodes := `[` + listed("m1", "m1", "active", "ready") + `, ` + listed("m2", "m2", "pause", "ready") + `, ` + listed("m3", "m3", "active", "ready") + `]`
	onBoth := strings.TrimSuffix(onM2, "]") + `, {"ID": "t0", "NodeID": "m1", "DesiredState": "running", "Status": {"State": "running"}}]`
	for name, c := range map[string]struct{ service, tasks string }{
		"no mount, for one platform": {strings.Replace(servicesAt(33, "", `"Replicated": {"Replicas": 1}`, "").body, `"node.labels.zone==a"`, `"node.platform.arch==x86_64"`, 1), onM2},
		"two tasks with the host's time zone": {strings.Replace(databaseService(`"Replicated": {"Replicas": 2}`, `"Placement": {},`),
			`{"Type": "volume", "Source": "pgdata", "Target": "/data"}`, `{"Type": "bind", "Source": "/etc/localtime", "Target": "/etc/localtime", "ReadOnly": true}`, 1), onBoth},
	} {
		t.Run(name, func(t *testing.T) {
			l := livingOf(t, c.service)
			l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: c.tasks}, answer{body: nodes}
			if _, err := l.client().QuiesceService(t.Context(), "web", ""); err != nil {
				t.Errorf("it may start on m1 and m3, and there is no backup: %v", err)
			}
		})
	}
}

// TestAServiceFindsTheManagerThatJoinedAnew: a whole swarm was restored, and m2 has joined it under a new ID, with its volumes. A service
// that has one of them, and rests for the data of others, was tied to the old ID before that.
func TestAServiceFindsTheManagerThatJoinedAnew(t *testing.T) {
	tied := strings.Join(state.WithHomeAt(nil, "m2old", "m2"), `", "`)
	service := strings.Replace(databaseService(`"Replicated": {"Replicas": 0}`, `"Placement": {"Constraints": ["`+tied+`"]},`), `"Labels": {`, `"Labels": {"`+state.ScaleLabel+`": "1", `, 1)
	for hostname, want := range map[string]state.Home{"m2": state.HomeNamed("m2"), "rented-7": ""} {
		l := livingOf(t, service)
		l.answers["GET /nodes"] = answer{body: `[` + listed("m1", "m1", "active", "ready") + `, ` + listed("m2new", hostname, "active", "ready") + `]`}
		before := len(l.specs)
		if err := l.client().ReleaseService(t.Context(), "web", "1", "", "r"); err != nil {
			t.Fatal(err)
		}
		if starts := startedWith(t, l, before); state.HomeIn(starts) != want {
			t.Errorf("m2 is called %s now, and the service may start on each node that fulfils %v", hostname, starts)
		}
	}
}
