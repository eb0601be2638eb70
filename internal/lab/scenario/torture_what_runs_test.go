//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestWhatRuns recovers what ran with the configuration of init, and then restores applications in the recovered swarm.
func TestWhatRuns(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "whatruns", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.recoversWhatRan()

	// The API's image is removed with its service, so only the backup has it.
	s.on(s.manager, releaseBadAPI)
	s.succeeds(s.manager, apiIsStuck)
	s.run("apply", "-auto-approve", "-backup")
	restoreAPI := []string{"-restore=" + s.backups()[0].ID, "-only=application.api"}
	s.prints(s.does(append([]string{"plan"}, restoreAPI...)...), "The update of api was stuck")
	s.applies(0, restoreAPI...)
	s.on(s.worker, apiServes)
	s.on(s.manager, "docker service rm api")
	s.succeeds(s.worker, "docker rmi localhost/api:1")
	s.applies(0, restoreAPI...)
	s.on(s.worker, apiServes)

	// A restore of its volume does not start a one-shot that has failed.
	s.on(s.manager, "docker service scale -d once=1")
	s.succeeds(s.manager, "docker service ps once | grep Failed")
	s.prints(s.does("plan", restoreAPI[0], "-only=volume.once"), "once has ended, and does not run again")
	s.run("apply", "-auto-approve", "-approve=RQ135", restoreAPI[0], "-only=volume.once")
	if runs := s.on(s.worker, "cat /var/lib/docker/volumes/once/_data/log"); runs != "ran" {
		t.Errorf("the one-shot's file has %q, want the line of the backup", runs)
	}
}
