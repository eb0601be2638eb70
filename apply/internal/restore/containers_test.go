package restore_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

const (
	adminer = "container.adminer@m1" // uses the volume, and is only stopped for it
	edge    = "container.edge@m2"    // is replaced
	job     = "container.job@m2"     // comes back, and stays stopped
)

// withContainers returns withPlaces with containers outside the swarm, and the plan that restores it.
func withContainers() (*applytest.World, *document.Plan) {
	w := runtest.WithPlaces()
	w.Containers = map[string]*applytest.Container{adminer: {Uses: "m1 volume.pgdata", Running: true}, edge: {Running: true}}
	w.HeldContainers = map[string]applytest.Container{edge: {Uses: "m2 directory.etc"}}
	p := runtest.RestorePlan(w, true)
	backup := p.Steps[0].DataRestore.Backup
	step := func(kind document.Kind, node string, list ...document.ContainerWork) document.Step {
		s := p.Steps[0]
		s.Kind, s.Node, s.Containers, s.DataRestore = kind, node, list, &document.DataRestore{ID: s.DataRestore.ID, Backup: backup}
		return s
	}
	restore := step(document.RestoreContainers, "m2", document.ContainerWork{Name: "edge", Source: edge, Backup: backup, Start: true}, document.ContainerWork{Name: "job", Source: job, Backup: backup})
	await := step(document.AwaitServices, "m1")
	restore.Repository, await.Await = "offsite", &document.ServiceWait{Containers: []document.ContainerAt{{Name: "edge", Node: "m2"}}}
	p.Steps = []document.Step{p.Steps[0], step(document.StopContainers, "m1", document.ContainerWork{Name: "adminer", Start: true}), p.Steps[1], p.Steps[2], restore, p.Steps[3], await}
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	return w, p
}

// containersNow returns the world's containers, each with whether it runs.
func containersNow(w *applytest.World) string {
	var list []string
	for _, id := range slices.Sorted(maps.Keys(w.Containers)) {
		name, _, _ := strings.Cut(strings.TrimPrefix(id, "container."), "@")
		if w.Containers[id].Running {
			name += " runs"
		}
		list = append(list, name)
	}
	return strings.Join(list, ", ")
}

const containersRestored = "adminer runs, edge-before-20260301T030000Z-aaaaaa, edge runs, job"

func TestAContainerThatStartsAgainIsStoppedAgain(t *testing.T) {
	w, p := withContainers()
	rebooted := false
	w.Hook = func(c applytest.Call) error {
		if c.Port == "StopContainers" && c.Stage == applytest.After && !rebooted {
			rebooted, w.Containers[adminer].Running = true, true
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil || len(runtest.RestoreEnds(w)) > 0 || containersNow(w) != containersRestored {
		t.Errorf("%v; %q; the containers are: %s", err, runtest.RestoreEnds(w), containersNow(w))
	}
}

func TestAContainerThatDoesNotRunFailsTheRunAtItsEnd(t *testing.T) {
	for name, spoil := range map[string]func(*applytest.World){
		"edge":    func(w *applytest.World) { w.HeldContainers[edge] = applytest.Container{Problem: "the port is taken"} },
		"adminer": func(w *applytest.World) { w.Containers[adminer].Problem = "the port is taken" },
	} {
		w, p := withContainers()
		spoil(w)
		_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
		var failed *apply.RunError
		if !errors.As(err, &failed) || failed.Diag.Code != diag.ServicesDown || strings.Count(failed.Diag.Detail, "does not run") != 1 ||
			!strings.Contains(failed.Diag.Detail, "the port is taken. Once that is fixed, run on that node: docker start "+name) {
			t.Errorf("%s: the run ends with: %v", name, err)
		}
		for _, wrong := range runtest.RestoreEnds(w) {
			t.Errorf("%s: %s", name, wrong)
		}
	}
}

func TestARestoreThatChangedNothingStartsItsContainersAgain(t *testing.T) {
	w, p := withContainers()
	w.Places["m2 directory.etc"].Holds, w.Places["m1 volume.pgdata"].Comes = "now", "psql"
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil || containersNow(w) != "adminer runs, edge runs" || w.Apps["db"].Scale != 2 {
		t.Errorf("%v; the containers are: %s", err, containersNow(w))
	}
}

// rollsContainersBack returns withContainers as a rollback without data. adminer is only stopped, beside edge.
func rollsContainersBack() (*applytest.World, *document.Plan) {
	w, p := withContainers()
	w.Containers["container.adminer@m2"] = &applytest.Container{Running: true}
	p.Steps[1].Node = "m2"
	p.Steps = slices.Delete(p.Steps, 2, 4)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	p.Rollback = &document.Rollback{ID: p.Steps[0].DataRestore.ID, Backup: p.Steps[0].DataRestore.Backup, Applications: []string{"shop"}}
	return w, p
}

func TestARollbackStartsTheContainersOfANodeTogether(t *testing.T) {
	w, p := rollsContainersBack()
	w.Hook = func(c applytest.Call) error {
		if c.Port == "StartContainers" && c.Stage == applytest.After && !w.Containers["container.adminer@m2"].Running {
			t.Error("edge has started without adminer")
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Error(err)
	}
}

func TestARollbackStopsNothingWithoutTheOldImages(t *testing.T) {
	w, p := rollsContainersBack()
	w.HeldContainers[edge], w.Images = applytest.Container{Image: "edge:1"}, map[string][]string{}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	var failed *apply.RunError
	if !errors.As(err, &failed) || !strings.Contains(failed.Diag.Detail, "Nothing was stopped") || !w.Containers[edge].Running {
		t.Errorf("%v; the containers are: %s", err, containersNow(w))
	}
}

func TestAPrunedContainerIsNamed(t *testing.T) {
	for stage, says := range map[string]string{
		applytest.After:  "adminer was removed while it was stopped, and has been recreated",
		applytest.Before: "requeen apply -restore=20260228T030000Z-bbbbbb -only=" + adminer,
	} {
		w, p := withContainers()
		w.Hook = func(c applytest.Call) error {
			if c.Port == "StopContainers" && c.Stage == stage {
				delete(w.Containers, adminer)
			}
			return nil
		}
		process := w.Process()
		_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
		if said := fmt.Sprint(err, runtest.Texts(process, ports.Note)); !strings.Contains(said, says) || (err == nil) != (containersNow(w) == containersRestored) {
			t.Errorf("removed %s its stop: %s; the containers are: %s", stage, said, containersNow(w))
		}
	}
}

func TestAFailedMoveNamesNoCommandForItsNewContainers(t *testing.T) {
	w, p := withContainers()
	w.HeldContainers[edge] = applytest.Container{Problem: "the port is taken"}
	p.Move = &document.Move{Stage: "start"}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	var failed *apply.RunError
	if !errors.As(err, &failed) || !strings.Contains(failed.Diag.Detail, "the port is taken") || strings.Contains(failed.Diag.Detail, "docker start") {
		t.Errorf("the run ends with: %v", err)
	}
}
