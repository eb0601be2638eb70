//go:build slow && torture

package others

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/seed"
)

// containerActors may keep a run from its end, and touch no container themselves.
var containerActors = []string{"nobody", "changes his mind", "plans anew elsewhere", "asks for a backup elsewhere", "gives the run up elsewhere",
	"goes home until tomorrow", "edits the configuration", "m1 dies and comes back", "w1 dies and comes back", "offsite is away for a while", momentary}

// TestContainersAfterEveryInterruption interrupts each kind of run at every point. It is then continued, planned anew on
// another machine, or abandoned. The containers end as after a run that nothing has disturbed. A seed draws the way to go on,
// and a share of the worlds in which somebody else acts, and RQ_TORTURE=1 tries all.
func TestContainersAfterEveryInterruption(t *testing.T) {
	const share = 113
	seed.Report(t)
	root, torture := journalRoot(t), os.Getenv("RQ_TORTURE") != ""
	for _, k := range containerWorks {
		t.Run(k.name, func(t *testing.T) {
			before, after, calls := k.containersAround(t, root)
			found, places, tried := &findings{}, k.places(t, root, torture), 0
			places = slices.DeleteFunc(places, func(at int) bool { return at > calls })
			for i, a := range actors {
				for n, at := range places {
					for h, how := range hows {
						v := world{work: k, actor: a, at: at, cut: how.cut, journal: how.journal}
						turn := n + seed.Value()
						isAlone := how.cut && (a.name == "nobody" && (turn+h)%2 == 0 || a.name == "changes his mind" && how.journal && turn%4 == 0)
						isDrawn := torture || isAlone || (i+n+seed.Value())%share == h
						if !isDrawn || !slices.Contains(containerActors, a.name) || !strings.Contains(v.String(), os.Getenv("RQ_OTHERS")) {
							continue
						}
						s := v.try(t, root)
						s.checkContainers(v, before, after)
						found.add(v, s)
						tried++
					}
				}
			}
			found.report(t)
			t.Logf("%d worlds", tried)
		})
	}
}

// containersAround returns the containers before and after a run that nothing disturbs, and the number of its calls
// until the backup that may follow reads its data.
func (k work) containersAround(t *testing.T, root string) (before, after string, calls int) {
	t.Helper()
	s := k.scene(t, filepath.Join(root, "undisturbed"))
	defer os.RemoveAll(s.journals)
	before, s.act = s.containers(), func() {}
	_, err := s.user("operator").apply(k.wish)
	const backedUp = "adminer (first, runs: true), edge (first, runs: true), importer (first, runs: false), wiki (first, runs: true)"
	if after = s.containers(); err != nil || strings.Replace(after, "edge aside (second, runs: false), ", "", 1) != backedUp {
		t.Fatalf("%v; the containers are: %s\n    %s", err, after, s.story())
	}
	if calls = slices.IndexFunc(s.places, func(place string) bool { return strings.Contains(place, "StoreData") }); calls < 0 {
		calls = len(s.places)
	}
	return before, after, calls
}

// checkContainers fails unless the containers are restored, and the newest backup still lists them. A restore that
// was asked for may also have been given up, if it has replaced nothing.
// Where their host was away, it is enough that a run has named them.
func (s *scene) checkContainers(v world, before, after string) {
	k := v.work
	isUntouched := k.wish.restore != "" && s.w.Places[database].Holds == "rows" && s.w.Places[wikiPages].Holds == "pages"
	switch now := s.containers(); {
	case isUntouched && now == before:
	case now != after && v.actor.name == "w1 dies and comes back" && s.hasNamed(now, after):
	case now != after:
		s.fail("the containers are not restored: %s", now)
	case k.wish.restore == "":
		for _, id := range []string{wikiApp, adminer, importer, edge} {
			if !slices.ContainsFunc(newestBackup(s).Containers, func(c state.BackupContainer) bool {
				return c.ID() == id && (c.Missing || c.Running == (id != importer))
			}) {
				s.fail("the newest backup has lost a container: %s of %+v", id, newestBackup(s).Containers)
			}
		}
	}
}

// hasNamed reports whether runs have said of each container that is not as wanted that it does not run, or is not restored.
func (s *scene) hasNamed(now, wanted string) bool {
	log := strings.Join(s.log, "\n")
	return !slices.ContainsFunc(strings.SplitAfter(wanted, ")"), func(entry string) bool {
		entry = strings.TrimPrefix(entry, ", ")
		name, _, _ := strings.Cut(entry, " ")
		isNamed := regexp.MustCompile(`Container [a-z ]*` + name + `[a-z ]* (on w1 does not run|is not restored)`).MatchString(log)
		return !strings.Contains(now, entry) && !isNamed
	})
}
