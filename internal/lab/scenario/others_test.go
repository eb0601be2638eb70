//go:build lab && torture

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// storiesOfOthers are what people and machines do while requeen runs, or between two of
// its runs. Each begins with a configuration, a repository and a journal of its own. The
// last ones are of a swarm that has lost w2 for good.
var storiesOfOthers = []struct {
	name string
	tell func(*others)
}{
	{"a majority that only a worker hears", (*others).majorityOutOfSight},
	{"two blocks at once", (*others).twoBlocksAtOnce},
	{"a restore is interrupted, and its operator changes his mind", (*others).changesHisMind},
	{"a release that fails, before a backup", (*others).updateStopped},
	{"a backup while a node is dead", (*others).nodeDiesWithATask},
	{"a volume's node is gone for nights", (*others).nodeIsGoneForNights},
}

// TestRecoveryWithOthers tells them of one swarm, one after the other.
func TestRecoveryWithOthers(t *testing.T) {
	o := &others{swarm: newSwarm(t, lab.Options{Name: "o28", Suite: "sid", Managers: 3, Workers: 2}), kept: filepath.Join(t.TempDir(), "repository")}
	for _, story := range storiesOfOthers {
		t.Run(story.name, func(t *testing.T) {
			o.fresh(t)
			story.tell(o)
		})
	}
}

// others is a swarm whose stories share what takes long to come about.
type others struct {
	*swarm
	kept string // a repository with a backup of the swarm and of what is on w2, once it is there
	lost bool   // w2 has no power
}

// withBackup gives the story a repository with a backup of the swarm and of two volumes of
// w2, on which tasks of two services run. Another configuration has made it.
func (o *others) withBackup() {
	o.t.Helper()
	if _, err := os.Stat(o.kept); err != nil {
		o.shopImage("w1", "w2")
		o.on("m1", `docker service update --detach --constraint-add node.role==worker --update-parallelism 0 --replicas 4 --env-add RELEASE=2 web >/dev/null
			docker node update --label-add shop=yes w2 >/dev/null; `+shopStack)
		o.on("w2", "docker volume create notes >/dev/null; echo precious >/var/lib/docker/volumes/notes/_data/page")
		o.shopRuns("w2")
		o.on("w2", "echo 42 >/var/lib/docker/volumes/shop_data/_data/orders")
		o.eventually(2*time.Minute, "web to run on both workers", func() (bool, error) {
			on := o.on("m1", `docker service ps web --filter desired-state=running --format '{{.Node}} {{.CurrentState}}'`)
			return strings.Contains(on, "w1 Running") && strings.Contains(on, "w2 Running") && strings.Count(on, " Running") == 4, nil
		})
		before := *o.swarm
		before.fresh(o.t)
		before.keepsAlso(notesVolume("w2") + shopVolume("w2"))
		before.does("apply", "-auto-approve")
		if e := before.event(); len(e.Missing) > 0 {
			o.t.Errorf("the hook is told that %+v is missing", e.Missing)
		}
		must(o.t, exec.Command("cp", "-a", before.repository(), o.kept).Run())
	}
	must(o.t, exec.Command("cp", "-a", o.kept, o.repository()).Run())
}

// withoutW2 has w2 lose its power after that backup. The swarm lists its tasks as running
// for a day.
func (o *others) withoutW2() {
	o.t.Helper()
	o.withBackup()
	if o.lost {
		return
	}
	must(o.t, o.lab.Kill(o.ctx, "w2"))
	o.lost = true
	o.eventually(2*time.Minute, "w2 to be seen down", func() (bool, error) {
		return strings.Contains(o.on("m1", "docker node ls --format '{{.Hostname}} {{.Status}}'"), "w2 Down"), nil
	})
}
