//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

const (
	builtImage = "127.0.0.1:9/built:1" // is on one host, and its registry does not exist
	badImage   = "localhost/app:2"     // lacks the program
)

// TestForecastOnRealScheduler drains a worker under services that the swarm does not simply start elsewhere, and
// makes it active again.
func TestForecastOnRealScheduler(t *testing.T) {
	b := newLabBackend(t, "forecast", "sid")
	must(t, b.newRun(t).Play("hosts 1 1\nconfigure init\ndeclare w1 drain"))
	b.adopts("cluster.rq.hcl")
	b.deployLimited()

	b.prints(b.run("plan", "-out", "drain.plan"), "has 1 of 2 replicas", "host-mode port already in use", "m1 lacks its image")
	text, err := os.ReadFile(filepath.Join(b.dir, "drain.plan"))
	must(t, err)
	p, digest, err := planfile.Decode(text)
	must(t, err)
	for name, want := range map[string]document.Outcome{"once": document.Restarts, "pinned": document.NoNode,
		"tries": document.Restarts, "port": document.NoNode, "halfway": document.MayNotRun} {
		if f := lists.Find(p.Applications, func(f document.Forecast) bool { return f.Name == name }); f.Outcome != want {
			t.Fatalf("%s has the outcome %q, want %s", name, f.Outcome, want)
		}
	}
	b.refuses([]string{"docker service rollback halfway"}, "apply", "-digest", digest, "drain.plan")
	const drained = "built 0, halfway 0, once 1, pinned 0, port 1, tries 1"
	if have := b.on(b.manager, runningReplicas); have != drained {
		t.Fatalf("these tasks run: %s; want %s", have, drained)
	}

	b.on(b.manager, "docker service rm built && docker service rollback --quiet --detach halfway")
	b.awaitReplicas("halfway 1, once 1, pinned 0, port 1, tries 1")
	b.edit(`availability = "drain"`, `availability = "active"`)
	b.applies(0)
	b.awaitReplicas("halfway 1, once 1, pinned 1, port 2, tries 1")
}

// deployLimited starts services on the worker, which all but "pinned" may then leave.
func (b *labBackend) deployLimited() {
	const (
		create = "docker service create --quiet --detach --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --name "
		update = "docker service update --quiet --detach --no-resolve-image "
		all    = "built 1, halfway 1, once 1, pinned 1, port 2, tries 1"
		tries  = "docker ps -q --filter name=^tries"
	)
	pin := "node.id==" + b.membership(b.worker).NodeID
	for _, host := range b.hosts() {
		b.on(host, `tar -c /etc/hostname | docker import --change 'CMD ["/bin/serve"]' - `+badImage)
	}
	b.on(b.worker, "docker tag "+waitingImage+" "+builtImage)
	b.on(b.manager, create+"port --replicas 2 --publish mode=host,published=9443,target=80 "+waitingImage)
	b.on(b.manager, create+"built --constraint "+pin+" "+builtImage)
	for _, options := range []string{"once --restart-condition none", "pinned --restart-condition none",
		"tries --restart-max-attempts 1", "halfway --update-order start-first"} {
		b.on(b.manager, create+options+" --constraint "+pin+" "+waitingImage)
	}
	b.awaitReplicas(all)
	killed := b.on(b.worker, "docker kill $("+tries+")")
	b.succeeds(b.worker, tries+" | grep -v "+killed)
	b.on(b.manager, "for s in built halfway once tries; do "+update+"--constraint-rm "+pin+" $s || exit; done")
	b.on(b.manager, update+"--image "+badImage+" halfway")
	b.succeeds(b.manager, "docker service inspect --format '{{.UpdateStatus.State}}' halfway | grep -x paused")
	b.awaitReplicas(all)
}

// runningReplicas prints how many tasks of each service run.
const runningReplicas = `docker service ls --format '{{.Name}} {{.Replicas}}' | cut -d/ -f1 | sort | paste -sd, | sed 's/,/, /g'`

func (b *labBackend) awaitReplicas(want string) {
	b.t.Helper()
	b.succeeds(b.manager, fmt.Sprintf(`[ "$(%s)" = %q ]`, runningReplicas, want))
}
