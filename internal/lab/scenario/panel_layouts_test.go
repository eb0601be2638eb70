//go:build lab && torture

package scenario

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// newLayout deploys a panel's layout on a manager and a worker, and backs it up with the configuration that init writes.
func newLayout(t *testing.T, name, suite string, deploy func(*lab.Lab, context.Context, lab.Progress) error, sites ...string) *shop {
	t.Helper()
	s := &shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: suite, Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, deploy(s.lab, s.ctx, func(line string) { t.Log(line) }))
	s.servesSites(sites...)
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	return s
}

// servesSites waits until the panel and the sites answer through the proxy, with their rows.
func (s *shop) servesSites(sites ...string) {
	s.t.Helper()
	must(s.t, s.lab.WaitSite(s.ctx, s.manager, "/panel", "the panel\n"))
	for _, site := range sites {
		must(s.t, s.lab.WaitSite(s.ctx, s.manager, site, lab.SitePage))
	}
}

// recoversWithoutAnEdit loses both hosts and the configuration, and recovers on new hosts with another engine.
func (s *shop) recoversWithoutAnEdit(suite string) result {
	s.t.Helper()
	get := []string{"backup", "get", "-config", "-out", "recovered", "-url", "file://" + s.repository(), "-identity", s.identity()}
	for role, host := range map[string]*string{"manager": &s.manager, "worker": &s.worker} {
		must(s.t, s.lab.Break(s.ctx, *host, lab.Destroy, lab.BreakOptions{}))
		n, err := s.lab.Add(s.ctx, lab.AddOptions{Role: role, Suite: suite})
		must(s.t, err)
		get = append(get, "-host", *host+"=ssh://root@"+n.Address)
		*host = n.Name
	}
	s.members = []string{s.manager}
	must(s.t, os.RemoveAll(s.journal))
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does(get...)
	s.adopts("recovered/lab.rq.hcl")
	return s.applies(0)
}

// TestPanelDokploy recovers all that a Dokploy server has, with the real Traefik and Compose, on a later engine.
func TestPanelDokploy(t *testing.T) {
	const containers = "docker ps -a --no-trunc --filter label=com.docker.compose.project=wiki --format '{{.Names}} {{.ID}}' | sort"
	type upgrade struct{ from, to string }
	engines := drawVariant(t, upgrade{"sid", "moby"}, upgrade{"bookworm", "sid"})
	s := newLayout(t, "dokploy", engines.from, (*lab.Lab).DeployDokploy, "/shop", "/wiki")
	s.prints(s.recoversWithoutAnEdit(engines.to), "3 of 3 containers")
	s.servesSites("/shop", "/wiki") // a second migration would have left a second upload
	s.nothingToDo()

	before := s.on(s.manager, containers)
	output := s.on(s.manager, lab.ComposeUp+" 2>&1")
	if after := s.on(s.manager, containers); after != before {
		t.Errorf("Compose found something to change:\n%s", output)
	}
	s.on(s.manager, "docker service scale -d stopped=1")
	must(t, s.lab.WaitSite(s.ctx, s.manager, "/stopped", "kept\n"))
}

// TestPanelCapRover recovers services that are tied to the IDs of lost nodes, and one whose registry is in the swarm.
func TestPanelCapRover(t *testing.T) {
	t.Run("from 28 to 28", func(t *testing.T) {
		s := newLayout(t, "captain", "sid", (*lab.Lab).DeployCapRover, "/shop")
		s.followsCapRoverAdvice()
		s.namesDependencyOfContainer()
		s.prints(s.recoversWithoutAnEdit("sid"), "6 of 6 services and 2 of 2 containers")
		s.servesSites("/shop")
		if target := s.on(s.manager, "readlink /captain/data/letsencrypt/live/index.html"); target != "../archive/cert1.pem" {
			t.Errorf("the certificate's link leads to %q", target)
		}
		s.nothingToDo()
	})
}

// followsCapRoverAdvice rolls the shop back, deletes it as the panel does, and types the command that the run prints.
func (s *shop) followsCapRoverAdvice() {
	s.t.Helper()
	const only, image, record = "-only=application.srv-captain--shop", "localhost:996/captain/img-captain-shop", "/captain/data/config-captain.json"
	s.on(s.manager, "docker service update -d --update-order start-first srv-captain--db")
	s.prints(s.run("status", "-all"), "RQ166", "--update-order stop-first srv-captain--db")
	s.on(s.manager, "docker service update -d --update-order stop-first srv-captain--db")

	s.on(s.manager, "docker tag "+image+":1 "+image+":2; docker service update -q --no-resolve-image --env-add MODE=new --image "+image+":2 srv-captain--shop")
	s.prints(s.run("plan", "-restore=latest", only), "srv-captain--shop uses srv-captain--db", "-only=application.srv-captain--db")
	planned := s.run("plan", "-verbose", "-restore=latest", only)
	s.prints(planned, "shop at version 1 (revert env.MODE)")
	file := filepath.Join(s.t.TempDir(), "state.json")
	s.does("observe", "-out", file)
	observed, err := os.ReadFile(file)
	must(s.t, err)
	if strings.Contains(planned.both()+string(observed), s.lab.PanelPassword()) {
		s.t.Error("the plan or the observation has the value of a variable")
	}
	s.prints(s.applies(0, "-restore=latest", only), "Left to do:", "CapRover keeps its own record of shop", "shop at version 1 (revert env.MODE)")

	s.on(s.manager, "docker service rm srv-captain--shop; echo {} >"+record)
	restored := s.applies(0, "-restore=latest", only)
	s.prints(restored, "Left to do:", "answers 404", "then save the app in CapRover")
	flags := regexp.MustCompile(`-restore=\S+ -only=directory./captain -files=data/config-captain.json`).FindString(restored.both())
	s.applies(0, strings.Fields(flags)...)
	s.on(s.manager, "grep shop "+record)
	s.servesSites("/shop")
}

// namesDependencyOfContainer finds a dependency in the backup's definition of a container that is gone.
func (s *shop) namesDependencyOfContainer() {
	s.t.Helper()
	const run, idle = "docker run -d --stop-signal KILL --network notes ", " localhost/box:1 sleep 9999999"
	s.on(s.manager, "docker network create notes; "+run+"--name store --network-alias kv -v store:/etc"+idle+"; "+run+"--name notes -e KV_HOST=kv"+idle)
	s.applies(0, "-backup")
	s.on(s.manager, "docker rm -f notes")
	s.prints(s.run("plan", "-restore=latest", "-only=application.notes"), "notes uses store", "-only=application.store")
}
