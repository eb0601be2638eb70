//go:build lab && torture

package scenario

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// nodeDiesWithATask backs up a volume of w1 once w2 has died with tasks of the service that
// uses it. The morning after, somebody takes the newest release back.
func (o *others) nodeDiesWithATask() {
	o.withoutW2()
	must(o.t, os.RemoveAll(o.repository()))
	o.on("w1", "docker volume create ledger >/dev/null; echo order 1 >/var/lib/docker/volumes/ledger/_data/orders")
	o.keepsAlso(`
  volume "ledger" {
    node    = "w1"
    quiesce = ["web"]
  }
`)
	began := time.Now()
	r := o.does("apply", "-auto-approve")
	if took := time.Since(began); took > 100*time.Second {
		o.t.Errorf("the backup took %s: the timeout of its data is an hour", took)
	}
	if !hasText(r.both(), "sees w2 as down, so the tasks of web there are not waited for") {
		o.t.Errorf("what is not waited for is not told:\n%s", r.both())
	}
	if out := o.does("backup", "list", "-json").stdout; !strings.Contains(out, `"quiesced"`) {
		o.t.Errorf("the volume is not said to be of one moment:\n%s", out)
	}
	release := func(when string) {
		out := o.on("m1", `docker service inspect web -f '{{.Spec.Mode.Replicated.Replicas}} {{json .Spec.Labels}} {{json .Spec.TaskTemplate.ContainerSpec.Env}}'`)
		if want := `4 {"made-by":"requeen-lab"} ["RELEASE=2"]`; out != want {
			o.t.Errorf("%s web is %s, want %s", when, out, want)
		}
	}
	release("after the backup")
	o.nothingToDo()
	o.on("m1", "docker service rollback --detach web >/dev/null")
	release("after docker service rollback")
}

// updateStopped backs up a volume whose service runs two releases: the swarm has stopped the
// update, since the new one fails. Scaled to 0 and back, it would run the new one alone.
func (o *others) updateStopped() {
	o.on("w1", "docker volume create half >/dev/null; echo order 1 >/var/lib/docker/volumes/half/_data/orders")
	o.on("m1", "docker service create --quiet --detach --name half --replicas 2 --constraint node.hostname==w1 --update-monitor 3s "+lab.Image+" >/dev/null")
	running := func() []string {
		return strings.Fields(o.on("m1", "docker service ps half --filter desired-state=running --format '{{.ID}} {{.CurrentState}}' | grep Running | cut -d' ' -f1"))
	}
	o.eventually(time.Minute, "half to run", func() (bool, error) { return len(running()) == 2, nil })
	o.on("m1", "docker service update --quiet --detach --args no-such-program half >/dev/null")
	o.eventually(time.Minute, "the update to be stopped", func() (bool, error) {
		return o.on("m1", "docker service inspect half -f '{{.UpdateStatus.State}}'") == "paused", nil
	})
	before := running()
	o.keepsAlso(`
  volume "half" {
    node    = "w1"
    quiesce = ["half"]
  }
`)
	began := time.Now()
	o.refuses([]string{"docker service rollback half"}, "apply", "-auto-approve")
	if took := time.Since(began); took > time.Minute {
		o.t.Errorf("the refusal took %s: it waits for tasks that do not come", took)
	}
	if after := running(); len(before) != 1 || !slices.Equal(after, before) {
		o.t.Errorf("of the release before %v ran, and now %v", before, after)
	}
	o.on("m1", "docker service rollback --quiet --detach half >/dev/null")
	o.eventually(time.Minute, "half to run again", func() (bool, error) { return len(running()) == 2, nil })
	o.does("apply", "-auto-approve")
	o.nothingToDo()
	o.on("m1", "docker service rm half >/dev/null")
}
