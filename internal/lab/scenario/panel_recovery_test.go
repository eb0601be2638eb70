//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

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
	s.prints(s.applies(0, "-restore=latest", "-only=missing"), "3 of 3 containers")
	s.isBack()

	s.losesRows()
	s.succeeds(s.manager, "docker rm -f proxy && docker run -d --name proxy --restart always -p 80:80 --stop-signal KILL localhost/box:1 httpd -f -p 80 -h /www")
	s.prints(s.applies(0, "-restore="+first), "proxy-before-")
	s.isBack()
	s.hidesPassword()

	s.movesToNewHosts("sid")
	s.prints(s.applies(0), "1 of 1 service and 5 of 5 containers")
	s.isBack()
	if others := s.on(s.manager, "docker ps -a --format '{{.Names}}' | grep -E 'passing|before' || true"); others != "" {
		t.Errorf("containers came back that were not meant to stay: %s", others)
	}
	s.nothingToDo()
}
