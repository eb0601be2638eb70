//go:build lab && torture

package scenario

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/report/status"
)

const twoApplications = `set -e
build() { docker run --name built localhost/box:1 sh -c "echo $1 >/release"; docker commit built localhost/web:1; docker rm built; }
write() { echo "$3" >"/var/lib/docker/volumes/$1/_data/$2"; }
create() { docker service create -q --no-resolve-image --stop-signal KILL --name $1 --mount src=$1,dst=/files $2 sleep 9999999; }
`

const hourlyBlock = `
backup "hourly" {
  repository  = "REPOSITORY"
  max_age     = "2h"
  incremental = true
  swarm { consistency = "live" }
  applications { include = ["application.web", "application.wiki"] }
}
`

type timedServer struct{ *shop }

// TestTimesAndTrial makes backups of one application, names backups by times, and tries a recovery beside the real server.
func TestTimesAndTrial(t *testing.T) {
	s := timedServer{&shop{swarm: newSwarm(t, lab.Options{Name: "times", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", twoApplications+"build old; create web localhost/web:1; create blog localhost/box:1; write web page old; write web gone old; write blog page old")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.does("backup", "run", "state")
	whole := s.backups()[0].ID
	s.on("m1", twoApplications+"build new; docker service update -q --force --no-resolve-image web; write web page newer; rm /var/lib/docker/volumes/web/_data/gone")
	s.prints(s.does("backup", "diff", "latest", "live"), "image localhost/web:1 changed")
	before := time.Now().UTC().Format(time.DateTime) + " UTC"

	s.backsUpOneApplication(whole, before)
	newer := s.backups()[0].ID
	s.applies(0, "-restore="+before, "-only=volume.web")
	s.hasPage("m1", "web", "old")
	s.applies(0, "-restore=latest", "-only=volume.web")
	s.hasPage("m1", "web", "old")
	s.applies(0, "-restore="+newer, "-only=volume.web")
	s.hasPage("m1", "web", "newer")
	s.backsUpHourly()
	s.triesARecovery()
}

func (s timedServer) hasPage(node, volume, want string) {
	s.t.Helper()
	if got := s.on(node, "cat /var/lib/docker/volumes/"+volume+"/_data/page"); got != want {
		s.t.Errorf("%s on %s has the page %q, want %q", volume, node, got, want)
	}
}

func (s timedServer) backsUpOneApplication(whole, before string) {
	s.refuses([]string{"RQ283", "blog and web"}, "backup", "run", "state", "-only=application.wbe")
	s.prints(s.does("backup", "run", "state", "-only=application.web"), "To go back to this state")
	quick := s.backups()[0].ID
	s.prints(s.does("backup", "list"), "quick, only application.web")
	s.prints(s.does("backup", "show", "latest"), whole)
	s.prints(s.does("backup", "show", before), "means backup "+whole)
	s.refuses([]string{"RQ283"}, "plan", "-restore="+quick)
	r := s.does("backup", "diff", whole, quick)
	if s.prints(r, "image localhost/web:1 changed"); strings.Contains(r.stdout, "blog") {
		s.t.Errorf("the quick backup seems to have lost blog:\n%s", r.stdout)
	}
	s.prints(s.does("backup", "diff", before, "latest", "-in", "web"), "gone removed", "page changed bytes: 4 -> 6")
}

func (s timedServer) backsUpHourly() {
	repository := strings.Fields(s.does("backup", "list").stdout)[1]
	s.edit("\nbackup \"state\"", strings.Replace(hourlyBlock, "REPOSITORY", repository, 1)+"\nbackup \"state\"")
	s.on("m1", twoApplications+`write web page hourly; create wiki localhost/box:1; write wiki page hourly
echo hourly | docker secret create key -; docker service update -q --no-resolve-image --secret-add key web`)
	s.does("backup", "run", "hourly")
	s.prints(s.run("status"), "no problems found", "web protected")
	s.hasNewerBackupOfWeb()
	s.edit(`"application.wiki"]`, `"application.wiki", "application.shop"]`)
	s.prints(s.run("status"), "RQ178", "includes application.shop")
	s.edit(`, "application.shop"`, "")
}

// triesARecovery restores the swarm onto another host, which stores its backups in the real repository.
func (s timedServer) triesARecovery() {
	hourly := s.backups()[0].ID
	trial, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager"})
	must(s.t, err)
	s.edit(s.address("m1")+`"`, trial.Address+`"`)
	planned := s.does("plan")
	s.prints(planned, "is not in the configuration", "-cut-over", "requeen explain staging")
	_, fromHourly, _ := strings.Cut(planned.stdout, "Restored from backup "+hourly)
	fromHourly, _, _ = strings.Cut(fromHourly, "\n\n")
	s.prints(result{stdout: fromHourly}, "web", "wiki")
	recovery := []string{"apply", "-auto-approve", "-approve=RQ121,RQ120,RQ122,RQ124,RQ125"}
	s.refuses([]string{"RQ410", "-cut-over", "requeen explain staging"}, recovery...)
	s.on(trial.Name, "ip route add unreachable "+s.address("m1"))
	s.does(recovery...)
	s.runsTheHourlyRelease(trial.Name)

	s.edit(trial.Address+`"`, s.address("m1")+`"`)
	s.prints(s.does("plan"), "RQ179")
	s.does("backup", "run", "state")
	s.does("backup", "run", "hourly")
	s.hasNewerBackupOfWeb()
	r := s.run("status")
	if s.prints(r, "no problems found", "web protected"); slices.ContainsFunc([]string{"forked", "suspect"}, func(w string) bool { return hasText(r.stdout, w) }) {
		s.t.Errorf("after the trial:\n%s", r.both())
	}
	s.prints(s.does("plan", "-restore=latest", "-only=volume.web"), s.backups()[0].ID)
}

// runsTheHourlyRelease checks that web and wiki have the data, image and specs of the hourly backup.
func (s timedServer) runsTheHourlyRelease(node string) {
	s.t.Helper()
	s.hasPage(node, "blog", "old")
	const read = "echo $(docker exec $(docker ps -qf name=web.1) cat /release /run/secrets/key /files/page; docker exec $(docker ps -qf name=wiki.1) cat /files/page)"
	if got := s.on(node, read); got != "new hourly hourly hourly" {
		s.t.Errorf("release, secret and pages are %q", got)
	}
}

// hasNewerBackupOfWeb expects that web counts from the hourly block's backup, and blog from the earlier nightly one.
func (s timedServer) hasNewerBackupOfWeb() {
	s.t.Helper()
	var r status.Report
	must(s.t, json.Unmarshal([]byte(s.run("status", "-json").stdout), &r))
	asOf := map[string]time.Time{}
	for _, a := range r.Protection {
		asOf[a.Name] = a.AsOf
	}
	if !asOf["web"].After(asOf["blog"]) {
		s.t.Errorf("the applications are protected as of %v", asOf)
	}
}
