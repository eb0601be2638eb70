//go:build slow && torture

package others

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/seed"
)

// TestEveryActorWithApplications is TestEveryActor for found sources and images. Each point is interrupted and
// continued in both ways where nobody else acts; of the other worlds a seed draws a share, and RQ_TORTURE=1
// tries all.
func TestEveryActorWithApplications(t *testing.T) {
	const share = 19
	seed.Report(t)
	isSampled := seed.Sample(t, 3)
	root, torture, tried := journalRoot(t), os.Getenv("RQ_TORTURE") != "", 0
	for _, k := range []work{foundBackup, totalLoss, statelessLoss} {
		t.Run(k.name, func(t *testing.T) {
			found, places := &findings{}, k.places(t, root, torture)
			for i, a := range applicationActors() {
				isAlone := a.name == "nobody" || a.before != nil
				for n, at := range places {
					for h, how := range hows {
						v := world{work: k, actor: a, at: at, cut: how.cut, journal: how.journal}
						isDrawn := torture || isAlone && how.cut || (i+n+seed.Value())%share == h
						if !isDrawn || !strings.Contains(v.String(), os.Getenv("RQ_OTHERS")) || a.name != "nobody" && !isSampled() {
							continue
						}
						s := v.try(t, root)
						// A backup that is made while w1 is away no longer names the node that the constraints do.
						// The runs have reported those services.
						isReported := k.name == statelessLoss.name && a.name == "w1 dies and comes back" && s.awaited == nil
						if down := s.w.NotRunning(); len(down) > 0 && !a.leaves && !isReported {
							s.fail("a service has no task at the end: %v", down)
						}
						found.add(v, s)
						tried++
					}
				}
			}
			found.report(t)
		})
	}
	t.Logf("%d worlds with applications", tried)
}

// TestEveryActor lets each actor act in each step of each kind of run, at every call of a
// port, before and after its effect. After it the run goes on, or is cut and gone on with
// from its journal or without it: which of the three, a seed draws. RQ_TORTURE=1 tries all
// three, and also the calls that only ask again.
func TestEveryActor(t *testing.T) {
	seed.Report(t)
	isSampled := seed.Sample(t, 7)
	root, torture, all := journalRoot(t), os.Getenv("RQ_TORTURE") != "", 0
	for _, k := range works {
		t.Run(k.name, func(t *testing.T) {
			tried, began, found := 0, time.Now(), &findings{}
			places := k.places(t, root, torture)
			for i, a := range actors {
				for n, at := range places {
					for h, how := range hows {
						v := world{work: k, actor: a, at: at, cut: how.cut, journal: how.journal}
						if !torture && (i+n+seed.Value())%len(hows) != h || !strings.Contains(v.String(), os.Getenv("RQ_OTHERS")) || a.name != "nobody" && !isSampled() {
							continue
						}
						found.add(v, v.try(t, root))
						tried++
					}
				}
			}
			found.report(t)
			t.Logf("%s: %d in %s", k.name, tried, time.Since(began).Round(time.Second))
			all += tried
		})
	}
	t.Logf("%d worlds in which somebody else acts", all)
}
