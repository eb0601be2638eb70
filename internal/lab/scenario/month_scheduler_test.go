//go:build lab

package scenario

import (
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// builtImage is on one host, and its registry does not exist.
const builtImage = "127.0.0.1:9/built:1"

// drainsLimited drains a worker under services that the swarm does not simply start elsewhere, and makes it active again.
func (e *editedSwarm) drainsLimited() {
	n := pick(e, e.blocks("worker")...)
	e.deploysLimited(n)
	e.sets(n.Name, "availability", cty.StringVal("drain"))
	p, printed := e.plans()
	for name, outcome := range map[string]document.Outcome{"once": document.Restarts, "pinned": document.NoNode, "tries": document.Restarts, "port": document.NoNode, "halfway": document.MayNotRun} {
		if f := lists.Find(p.Applications, func(f plan.Forecast) bool { return f.Name == name }); f.Outcome != outcome {
			e.t.Fatalf("%s has the outcome %q, want %s", name, f.Outcome, outcome)
		}
	}
	for _, text := range []string{"has 1 of 2 replicas", "host-mode port already in use", "lack its image"} {
		if !strings.Contains(oneLine(printed), text) {
			e.t.Fatalf("the plan does not say %q", text)
		}
	}
	r := e.applies(p)
	if r.status != 1 {
		e.t.Fatalf("apply exits %d while a service is down", r.status)
	}
	e.prints(r, "docker service rollback halfway")
	e.requiresReplicas("built 0, halfway 0, once 1, pinned 0, port 1, tries 1")

	e.onManager("docker service rm built")
	// The answer is lost if the leader's engine ends just then. A second rollback would undo one that has worked.
	e.succeeds(e.hostOf(e.blocks("manager")[0]), `image=$(docker service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}' halfway) &&
		{ [ "$image" = `+goodImage+` ] || docker service rollback --quiet --detach halfway; }`)
	e.sets(n.Name, "availability", cty.StringVal("active"))
	e.awaitsReplicas("halfway 1, once 1, pinned 0, port 1, tries 1")
	p, _ = e.plans()
	e.followsForecast(p, 0)
	e.awaitsReplicas("halfway 1, once 1, pinned 1, port 2, tries 1")
	e.onManager("docker service rm halfway once pinned port tries")
}

// deploysLimited starts services on a node, which they may then leave.
func (e *editedSwarm) deploysLimited(n schema.Node) {
	pin, other := "node.id=="+e.nodeID(n), e.otherThan(n)
	const create = "docker service create --quiet --detach --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --stop-grace-period 1s --label limited --name "
	port := "port --replicas 2 --publish mode=host,published=9443,target=80"
	for _, o := range lists.Filter(e.blocks(""), func(o schema.Node) bool { return o.Name != n.Name && o.Name != other.Name }) {
		port += " --constraint node.id!=" + e.nodeID(o)
	}
	e.on(e.hostOf(n), "docker tag "+goodImage+" "+builtImage)
	script := []string{create + port + " " + goodImage + " serve", fmt.Sprintf("%sbuilt --constraint %s %s serve", create, pin, builtImage)}
	for _, options := range []string{"once --restart-condition none", "pinned --restart-condition none", "tries --restart-max-attempts 1", "halfway --update-order start-first"} {
		script = append(script, fmt.Sprintf("%s%s --constraint %s %s serve", create, options, pin, goodImage))
	}
	e.onManager(strings.Join(script, " && "))
	const all = "built 1, halfway 1, once 1, pinned 1, port 2, tries 1"
	e.awaitsReplicas(all)
	const tries = "docker ps -q --filter name=^tries"
	killed := e.on(e.hostOf(n), "docker kill $("+tries+")")
	e.succeeds(e.hostOf(n), tries+" | grep -v "+killed)
	e.onManager("for s in built halfway once tries; do docker service update --quiet --detach --no-resolve-image --constraint-rm " + pin + " $s || exit; done")
	e.updates(journalApplication{name: "halfway"}, "--image "+badImage, "paused")
	e.awaitsReplicas(all)
}

// limitedReplicas prints how many tasks run of each service that deploysLimited has made.
const limitedReplicas = `docker service ls --filter label=limited --format '{{.Name}} {{.Replicas}}' | cut -d/ -f1 | sort | paste -sd, | sed 's/,/, /g'`

func (e *editedSwarm) awaitsReplicas(want string) {
	e.t.Helper()
	e.succeeds(e.hostOf(e.blocks("manager")[0]), fmt.Sprintf(`have=$(%s); echo "$have"; [ "$have" = %q ]`, limitedReplicas, want))
}

func (e *editedSwarm) requiresReplicas(want string) {
	e.t.Helper()
	if have := e.on(e.hostOf(e.blocks("manager")[0]), limitedReplicas); have != want {
		e.t.Fatalf("these tasks run: %s; want %s", have, want)
	}
}
