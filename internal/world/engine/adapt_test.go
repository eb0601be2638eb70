package engine

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

func TestAServiceIsAdaptedOnce(t *testing.T) {
	l := livingOf(t, databaseService(replicated, `"Placement": {"Constraints": ["node.labels.zone==a", "node.hostname == old"]},`))
	c, successors := l.client(), []state.Succession{{FormerHostname: "old", Hostname: "new"}}
	for _, want := range [][]string{{"the constraint node.hostname==new", "the image nginx:requeen-00"}, nil} {
		changes, err := c.AdaptService(t.Context(), "web", ServiceChanges{NodeSuccessors: successors, FormerImage: "nginx:1@sha256:00", NewImage: "nginx:requeen-00"})
		if err != nil || !slices.Equal(changes, want) {
			t.Errorf("changes %q, want %q: %v", changes, want, err)
		}
	}
	got := constraintsOf(l.specs[len(l.specs)-1])
	if updates := len(l.sent("POST /services/s1/update")); updates != 1 || !slices.Equal(got, []string{"node.labels.zone==a", "node.hostname==new"}) {
		t.Errorf("%d updates, to the constraints %q", updates, got)
	}
}

func TestAnImageThatWasDeployedSinceStays(t *testing.T) {
	l := livingOf(t, databaseService(replicated, ""))
	changes, err := l.client().AdaptService(t.Context(), "web", ServiceChanges{FormerImage: "nginx:0@sha256:ff", NewImage: "nginx:requeen-ff"})
	if err != nil || len(changes)+len(l.sent("POST /services/s1/update")) > 0 {
		t.Errorf("changes %q: %v", changes, err)
	}
}

func TestNoTieContradictsOrRepeatsAConstraint(t *testing.T) {
	for own, isTied := range map[string]bool{"node.id!=m3": false, "node.id==m3": false, "node.id!=m1": true} {
		l := livingOf(t, databaseService(replicated, `"Placement": {"Constraints": ["`+own+`"]},`))
		l.answers["GET /tasks"], l.answers["GET /nodes"] = answer{body: onM2}, answer{body: allNodes}
		c := l.client()
		if err := c.WithholdService(t.Context(), "web", `{"id":"r1"}`, ""); err != nil {
			t.Fatal(err)
		}
		scalesUp := len(l.specs)
		if err := c.ReleaseService(t.Context(), "web", "", "m3", "r1"); err != nil {
			t.Fatal(err)
		}
		got := constraintsOf(l.specs[scalesUp])
		if slices.Contains(got, "node.id!=io.requeen.home.m3") != isTied || !isTied && !slices.Equal(got, []string{own}) {
			t.Errorf("with %s, a service whose data are on m3 has %q", own, got)
		}
	}
}

func TestAServiceGetsANamedVolumeAndLosesAConstraint(t *testing.T) {
	l := livingOf(t, databaseService(replicated, `"Placement": {"Constraints": ["node.role==worker", "node.labels.zone==a"]},`))
	v := state.ServiceVolume{Service: "web", Target: "/uploads"}
	for _, want := range [][]string{{"no constraint node.role==worker", "the volume " + v.Named() + " at /uploads"}, nil} {
		changes, err := l.client().AdaptService(t.Context(), "web", ServiceChanges{DroppedConstraints: []string{"node.role==worker"}, NamedVolumes: []state.ServiceVolume{v}})
		if err != nil || !slices.Equal(changes, want) {
			t.Errorf("changes %q, want %q: %v", changes, want, err)
		}
	}
	if got := constraintsOf(l.specs[len(l.specs)-1]); !slices.Equal(got, []string{"node.labels.zone==a"}) {
		t.Errorf("the constraints are %q", got)
	}
}

// The engine refuses two mounts at one path.
func TestANamedVolumeReplacesAMountWithoutASource(t *testing.T) {
	v := state.ServiceVolume{Service: "db", Target: "/data"}
	spec := &swarm.ContainerSpec{Mounts: []mount.Mount{{Type: mount.TypeVolume, Target: "/data/"}}}
	if !replaceMountWithVolume(spec, v.Named(), v.Target) || len(spec.Mounts) != 1 || spec.Mounts[0].Source != v.Named() {
		t.Errorf("the mounts are %+v", spec.Mounts)
	}
}
