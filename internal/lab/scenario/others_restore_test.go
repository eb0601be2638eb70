//go:build lab && torture

package scenario

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// shopStack is what a CI deploys, again and again.
const shopStack = `cat >/run/shop.yml <<'END'
version: "3.8"
services:
  app:
    image: localhost/shell:1
    command: ["sh", "-c", "trap exit TERM; echo began >>/data/log; while :; do sleep 0.2; done"]
    stop_grace_period: 2s
    volumes: ["data:/data"]
    deploy:
      placement:
        constraints: ["node.labels.shop==yes"]
volumes:
  data:
END
docker stack deploy --resolve-image never -c /run/shop.yml shop 2>&1`

func shopVolume(node string) string {
	return `
  volume "shop" {
    node    = "` + node + `"
    volume  = "shop_data"
    quiesce = ["shop_app"]
  }
`
}

// restoreOvertakenByDeploy restores a volume of a lost worker on another one. The run is
// killed while the application is withheld, and the CI deploys it onto nothing.
func (o *others) restoreOvertakenByDeploy() {
	o.withoutW2()
	o.keepsAlso(shopVolume("w1"))
	p := o.planFile("restore.plan", "-restore=latest", "-only=volume.shop")
	// The journal has four lines by then: the run, quiesce begun and done, restore-volume begun.
	if r := o.runWith([]string{killVariable + "=4"}, "apply", "-digest", p.Digest, "restore.plan"); r.status != -1 {
		o.t.Fatalf("apply was not killed: exit %d", r.status)
	}
	if out := o.on("m1", "docker service inspect shop_app --format '{{.Spec.Mode.Replicated.Replicas}}'"); out != "0" {
		o.t.Errorf("the application is withheld, and has %s replicas", out)
	}

	o.on("m1", "docker node update --label-add shop=yes w1 >/dev/null; "+shopStack)
	o.shopRuns("w1")
	if out := o.on("m1", "docker service inspect shop_app --format '{{json .Spec.Labels}}'"); strings.Contains(out, "io.requeen") {
		o.t.Errorf("the deploy has left labels: %s", out)
	}
	data := o.lab.Disk("w1", "volumes", "shop_data", "_data")
	must(o.t, os.WriteFile(filepath.Join(data, "since"), nil, 0o600))
	must(o.t, os.RemoveAll(o.journal)) // on another machine

	o.refuses([]string{"RQ193", "Someone started shop_app again"}, "apply", "-auto-approve")
	p = o.planFile("again.plan")
	if !p.tells("RQ193") {
		o.t.Fatalf("the plan does not tell that the restore was overtaken: %+v", p.Hazards)
	}
	o.does("apply", "-digest", p.Digest, "again.plan")
	o.shopRuns("w1")
	if orders, err := os.ReadFile(filepath.Join(data, "orders")); err != nil || string(orders) != "42\n" {
		o.t.Errorf("the orders are %q: %v", orders, err)
	}
	if kept, _ := filepath.Glob(data + ".requeen-*/since"); len(kept) != 1 {
		o.t.Errorf("what was written since is kept in %q", kept)
	}
	if left := o.on("m1", "docker info --format '{{json .Swarm.Cluster.Spec.Labels}}'"); strings.Contains(left, "io.requeen.restore") {
		o.t.Errorf("the swarm still knows of a restore: %s", left)
	}
}

// shopImage puts an image with a shell onto nodes.
func (s *swarm) shopImage(nodes ...string) {
	s.t.Helper()
	must(s.t, lab.Install(s.ctx, map[string]string{"busybox": "busybox-static"}, func(line string) { s.t.Log(line) }))
	dir := s.t.TempDir()
	build := exec.CommandContext(s.ctx, "sh", "-euc", shellImage)
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		s.t.Fatalf("the image: %v\n%s", err, out)
	}
	image, err := os.ReadFile(filepath.Join(dir, "shell.tar"))
	must(s.t, err)
	for _, node := range nodes {
		must(s.t, os.WriteFile(s.lab.Disk(node, "shell.tar"), image, 0o600))
		s.on(node, "docker import /var/lib/docker/shell.tar localhost/shell:1 >/dev/null")
	}
}

// shopRuns goes by the task itself: the swarm's count of those that run has one of a dead
// node among them.
func (s *swarm) shopRuns(node string) {
	s.t.Helper()
	s.t.Cleanup(func() {
		if s.t.Failed() {
			out, err := s.lab.Run(context.Background(), "m1", "timeout 10 docker service ps shop_app --no-trunc")
			s.t.Logf("the application's tasks (%v):\n%s", err, out)
		}
	})
	s.eventually(2*time.Minute, "the application to run on "+node, func() (bool, error) {
		out, _ := s.lab.Run(s.ctx, "m1", "timeout 10 docker service ps shop_app --filter desired-state=running --format '{{.Node}} {{.CurrentState}}'")
		return strings.HasPrefix(out, node+" Running"), nil
	})
}
