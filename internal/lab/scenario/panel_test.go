//go:build lab

package scenario

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// panel is a swarm as Dokploy lays it out, with the configuration that init writes.
type panel struct {
	*shop
	notes, definitions string // as they were backed up
}

// definitionsScript prints what has to be the same of the containers after a restore.
const definitionsScript = `docker ps -a --format '{{.Names}}' | grep -E '^(proxy|wiki-[a-z]*-1)$' | sort | xargs docker inspect -f '{{.Name}} {{.State.Running}} {{.Config.Image}} {{.Config.Env}}
{{.Config.Cmd}} {{.HostConfig.RestartPolicy.Name}} {{.HostConfig.PortBindings}} {{index .Config.Labels "com.docker.compose.depends_on"}} {{len .Mounts}}
{{range $name, $e := .NetworkSettings.Networks}}{{$name}} {{end}}'
docker inspect -f '{{.NetworkSettings.Networks.wiki_default.IPAddress}}' wiki-db-1
docker network inspect -f '{{.Labels}} {{(index .IPAM.Config 0).Subnet}}' wiki_default
cat /etc/dokploy/compose/wiki/code/compose.yml`

const wikiDatabase = "volume.wiki-db-1:/var/lib/postgresql/data"

func newPanel(t *testing.T, o lab.Options) *panel {
	t.Helper()
	s := &panel{shop: &shop{swarm: newSwarm(t, o), manager: "m1", worker: "w1"}}
	must(t, s.lab.DeployPanel(s.ctx, func(line string) { t.Log(line) }))
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	var err error
	s.notes, err = s.lab.WaitPanel(s.ctx, s.manager, lab.PanelRows)
	must(t, err)
	s.definitions = s.on(s.manager, definitionsScript)
	return s
}

// isBack asserts that all sites answer through the proxy with their data, and that the containers are as they were.
func (s *panel) isBack() {
	s.t.Helper()
	notes, err := s.lab.WaitPanel(s.ctx, s.manager, lab.PanelRows)
	must(s.t, err)
	if have := s.on(s.manager, definitionsScript); have != s.definitions || notes != s.notes {
		s.t.Errorf("the notes were %q and are %q. The containers were\n%s\nand are\n%s", s.notes, notes, s.definitions, have)
	}
}

// hidesPassword asserts that no plan, journal or manifest has the password in the database's environment.
func (s *panel) hidesPassword() {
	s.t.Helper()
	must(s.t, filepath.WalkDir(s.dir, func(file string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(file)
		if bytes.Contains(content, []byte(s.lab.PanelPassword())) {
			s.t.Errorf("%s has the database's password", file)
		}
		return err
	}))
}

func (s *panel) losesRows() {
	s.succeeds(s.manager, "docker exec wiki-db-1 psql -c 'delete from orders'")
}
