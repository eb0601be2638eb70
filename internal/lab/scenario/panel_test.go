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

// TestRecoveryOfAPanel restores a server whose proxy and applications are containers outside the swarm: parts of it, all
// of it while it lives, and all of it on new hosts.
func TestRecoveryOfAPanel(t *testing.T) {
	s := newPanel(t, lab.Options{Name: "panel", Suite: "sid", Managers: 1, Workers: 1})
	s.prints(s.does("backup", "show", "-all", "latest"), wikiDatabase, "image.localhost/wiki-db:15", "container.proxy", "container.wiki-migration-1")
	first := s.backups()[0].ID

	s.losesRows()
	s.applies(0, "-restore=latest", "-only="+wikiDatabase)
	s.isBack()

	s.succeeds(s.manager, `docker rm -fv $(docker ps -aq --filter label=com.docker.compose.project=wiki) && docker volume rm wiki_uploads &&
		docker network rm wiki_default && docker rmi localhost/wiki-db:15`)
	s.prints(s.run("backup", "diff", "latest", "live"), "wiki-app-1")
	s.prints(s.applies(0, "-restore=latest", "-only=missing"), "3 of 3 containers run")
	s.isBack()

	s.losesRows()
	s.succeeds(s.manager, "docker rm -f proxy && docker run -d --name proxy --restart always -p 80:80 --stop-signal KILL localhost/box:1 httpd -f -p 80 -h /www")
	s.prints(s.applies(0, "-restore="+first), "the other container proxy is stopped, and kept as proxy-before-")
	s.isBack()
	s.hidesPassword()

	s.movesToNewHosts("sid")
	s.prints(s.applies(0), "1 of 1 service and 5 of 5 containers run")
	s.isBack()
	if others := s.on(s.manager, "docker ps -a --format '{{.Names}}' | grep -E 'passing|before' || true"); others != "" {
		t.Errorf("containers came back that were not meant to stay: %s", others)
	}
	s.nothingToDo()
}
