package others

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
)

const (
	wikiPages = "w1 volume.pages"
	wikiApp   = "container.wiki@w1"     // has a volume and an image of its own
	adminer   = "container.adminer@w1"  // shares the volume of the service db
	importer  = "container.importer@w1" // is stopped, and shares the volume of wiki
	edge      = "container.edge@w1"     // has no data
)

// useContainers adds containers outside the swarm to the applications, and makes a backup.
func (s *scene) useContainers() {
	s.useApplications()
	w := s.w
	w.Places[wikiPages], w.Images["w1"] = &applytest.Place{Holds: "pages"}, append(w.Images["w1"], "wiki:1")
	w.HeldContainers = map[string]applytest.Container{}
	w.Containers = map[string]*applytest.Container{
		wikiApp:  {Origin: "first", Uses: wikiPages, Image: "wiki:1", Running: true},
		adminer:  {Origin: "first", Uses: database, Running: true},
		importer: {Origin: "first", Uses: wikiPages},
		edge:     {Origin: "first", Running: true},
	}
	if _, err := s.user("schedule").apply(wish{}); err != nil {
		s.fail("the backup of the containers fails: %v", err)
	}
	w.Clock.Advance(time.Hour)
}

// redeploy replaces edge by another container, and removes wiki.
func (s *scene) redeploy() {
	s.useContainers()
	s.w.Containers[edge].Origin = "second"
	delete(s.w.Containers, wikiApp)
}

func (s *scene) replaceHosts(names ...string) {
	for _, name := range names {
		s.w.Replace(name, "new-"+name)
	}
}

// containerWorks are the kinds of run that stop or make containers.
var containerWorks = []work{
	{name: "all hosts are lost", make: func(s *scene) {
		s.useContainers()
		s.replaceHosts("m1", "m2", "m3", "w1")
	}},
	{name: "the quorum is lost with their host", make: func(s *scene) {
		s.useContainers()
		s.replaceHosts("m2", "m3", "w1")
	}},
	{name: "their host is replaced", make: func(s *scene) {
		s.useContainers()
		s.replaceHosts("w1")
	}},
	{name: "the living server is restored", make: (*scene).redeploy, wish: wish{restore: "latest"}},
	{name: "only their data", make: (*scene).useContainers, wish: wish{restore: "latest", only: []string{"volume.pgdata", "volume.pages"}}},
	{name: "only containers", make: (*scene).redeploy, wish: wish{restore: "latest", only: []string{"container.wiki", "container.edge"}}},
	{name: "only containers and data", make: (*scene).redeploy, wish: wish{restore: "latest", only: []string{"container.*", "volume.pgdata", "volume.pages"}}},
}

// containers describes the containers of the world. Those that were set aside have no restore's ID in their names.
func (s *scene) containers() string {
	var list []string
	for _, id := range slices.Sorted(maps.Keys(s.w.Containers)) {
		name, _ := state.SplitContainerID(id)
		if former, _, isAside := strings.Cut(name, "-before-"); isAside {
			name = former + " aside"
		}
		list = append(list, fmt.Sprintf("%s (%s, runs: %t)", name, s.w.Containers[id].Origin, s.w.Containers[id].Running))
	}
	return strings.Join(list, ", ")
}

func TestNoDataAreReplacedForAContainerThatLacksItsImage(t *testing.T) {
	for _, only := range [][]string{nil, {"container.wiki", "volume.pages"}} {
		s := work{make: (*scene).redeploy}.scene(t, journalRoot(t))
		s.w.Images["w1"] = slices.DeleteFunc(s.w.Images["w1"], func(tag string) bool { return tag == "wiki:1" })
		before, u := s.containers(), s.user("operator")
		_, err := u.apply(wish{restore: "latest", only: only, exclude: []string{"image.wiki:1"}})
		if err == nil || !strings.Contains(err.Error(), "-exclude="+wikiApp) || s.w.Places[wikiPages].Holds != "pages" || s.containers() != before || s.down() != "" {
			t.Errorf("-only=%q ends with %v; the containers are: %s\n    %s", only, err, s.containers(), s.story())
		}
		// The backup has the image, so it is no obstacle that the host lacks it.
		if _, err := u.apply(wish{restore: "latest", only: only}); err != nil || !s.w.Containers[wikiApp].Running {
			t.Errorf("-only=%q with the image ends with %v\n    %s", only, err, s.story())
		}
	}
}

func TestARunThatOnlyBringsNodesBackNamesTheContainersThatWait(t *testing.T) {
	for _, k := range []work{
		{name: "to be stopped", make: (*scene).useContainers, wish: wish{restore: "latest", only: []string{"volume.pages"}}},
		{name: "to be made", make: (*scene).redeploy, wish: wish{restore: "latest", only: []string{"container.wiki", "volume.pages"}}},
	} {
		s := k.scene(t, journalRoot(t))
		s.interrupted(t, "Withhold", k.wish)
		s.w.SetEngine("m2", false)
		s.w.SetEngine("m3", false)
		colleague := s.user("colleague")
		if _, err := colleague.apply(wish{}); err == nil || !strings.Contains(err.Error(), "is not finished for "+wikiApp) {
			t.Fatalf("%s: requeen apply ends with %v; the containers are: %s\n    %s", k.name, err, s.containers(), s.story())
		}
		if _, err := colleague.apply(wish{}); err != nil || !strings.Contains(s.containers(), "wiki (first, runs: true)") {
			t.Errorf("%s: the next run ends with %v; the containers are: %s\n    %s", k.name, err, s.containers(), s.story())
		}
	}
}

func TestAnInterruptedRefillIsPlannedAnewWithItsContainers(t *testing.T) {
	for _, port := range []string{"Withhold", "MakeContainer"} {
		s := work{make: (*scene).useContainers}.scene(t, journalRoot(t))
		want := s.containers()
		s.replaceHosts("w1")
		s.interrupted(t, port, wish{})
		if _, err := s.settle(s.user("colleague")); err != nil || s.containers() != want || len(s.w.State().Swarm.Restores) > 0 {
			t.Errorf("interrupted after %s: %v; the containers are: %s\n    %s", port, err, s.containers(), s.story())
		}
	}
}
