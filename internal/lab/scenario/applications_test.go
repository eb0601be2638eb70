//go:build lab

package scenario

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestApplications protects the lab's sample with what init writes, restores parts of it into the running
// swarm, and brings all of it back on new hosts with a newer engine.
func TestApplications(t *testing.T) {
	s := newShop(t, lab.Options{Name: "apps", Suite: "bookworm", Managers: 1, Workers: 1})
	s.edit(initApplications, "\n  applications { images = \"local\" }") // the recovery pulls one image with its service's login
	s.backsUpALaterStack()
	s.restoresWhatIsMissing()
	if torture() {
		s.replacesTheWorker()
	}
	s.movesToNewHosts("sid")
	s.recoversEverything()
}

// backsUpALaterStack deploys a stack after the first backup. The next one takes it without an edit, and stores
// no image again.
func (s *shop) backsUpALaterStack() {
	s.t.Helper()
	first := []string{"directory./etc/traefik", "image.localhost/box:1", "image.localhost/shop-app:1", "image.localhost/shop-db:15",
		"volume.notes", "volume.shop_media", "volume.shop_pgdata", "volume.shop_uploads"}
	s.does("apply", "-auto-approve")
	s.newestHolds(first)
	images := s.storedImages()
	if len(images) < 3 {
		s.t.Errorf("the repository has not the three images that are in no registry: %v", images)
	}
	s.nothingToDo()

	must(s.t, s.lab.DeployBlog(s.ctx))
	s.does("apply", "-auto-approve", "-backup")
	s.newestHolds(append(first, "volume.blog_posts"))
	if now := s.storedImages(); !slices.Equal(now, images) {
		s.t.Errorf("no image has changed, and the stored ones were\n%v\nand are\n%v", images, now)
	}
}

// restoresWhatIsMissing removes the stack and the database's volume, and brings both back in one run.
func (s *shop) restoresWhatIsMissing() {
	s.t.Helper()
	s.on(s.manager, "docker stack rm shop")
	s.succeeds(s.worker, "docker volume rm shop_pgdata")
	s.succeeds(s.manager, "! docker network inspect shop_default")
	s.prints(s.run("backup", "diff", "latest", "live"), "service shop_db removed", "volume shop_pgdata removed")
	s.does("apply", "-auto-approve", "-restore=latest", "-only=missing")
	s.answers()
}

// replacesTheWorker destroys the database's host. An empty one gets its data and images before it joins. Then the
// whole swarm goes back to a backup that does not list the new node.
func (s *shop) replacesTheWorker() {
	s.t.Helper()
	before := s.backups()[0].ID
	must(s.t, s.lab.Break(s.ctx, s.worker, lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, s.worker))
	s.succeeds(s.manager, "docker node ls | grep -q Down")
	s.prints(s.applies(0), "2 of 2 services and 1 of 1 container")
	s.answers()
	s.nothingToDo()

	s.prints(s.applies(0, "-restore="+before), "5 of 5 services and 1 of 1 container")
	s.answers()
	s.nothingToDo()
}

// recoversEverything goes from empty hosts to running services with one plan and one apply.
func (s *shop) recoversEverything() {
	s.t.Helper()
	before := s.backups()[0].ID
	s.prints(s.applies(0), "5 of 5 services and 1 of 1 container")
	s.answers()
	if mode := s.on(s.manager, "stat -c %a /etc/traefik/acme.json"); mode != "600" {
		s.t.Errorf("acme.json has the mode %s", mode)
	}
	if note := s.on(s.worker, "cat /var/lib/docker/volumes/notes/_data/first"); note != "a note" {
		s.t.Errorf("the volume of the container outside the swarm has %q", note)
	}
	if files := s.on(s.worker, "ls /srv/media | wc -l"); files != "20" {
		s.t.Errorf("/srv/media has %s files", files)
	}
	want := strings.Join([]string{"blog_web [node.role==manager]", "shop_app [node.role==manager]", "shop_db [node.hostname==" + s.worker + "]",
		"shop_media [node.role==worker]", "shop_traefik [node.role==manager]"}, "\n")
	if have := s.on(s.manager, "docker service inspect -f '{{.Spec.Name}} {{.Spec.TaskTemplate.Placement.Constraints}}' $(docker service ls -q) | sort"); have != want {
		s.t.Errorf("the placement constraints are\n%s\nwant\n%s", have, want)
	}
	if nodes := s.on(s.manager, "docker node ls --format '{{.Hostname}} {{.Status}}' | sort"); nodes != s.manager+" Ready\n"+s.worker+" Ready" {
		s.t.Errorf("the swarm's nodes are\n%s", nodes)
	}
	if newest := s.backups()[0]; newest.ID == before || newest.NodeID != s.on(s.manager, "docker info -f '{{.Swarm.NodeID}}'") {
		s.t.Errorf("the new cluster has no backup: the newest is %+v", newest)
	}
	s.newestHolds([]string{"directory./etc/traefik", "image.localhost/shop-app:1", "volume.blog_posts", "volume.notes", "volume.shop_media", "volume.shop_pgdata", "volume.shop_uploads"})
	s.nothingLeft()
	s.nothingToDo()
}
