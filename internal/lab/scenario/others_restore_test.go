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
