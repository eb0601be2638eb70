//go:build lab && torture

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const undoSetup = `docker service create -dq --no-resolve-image --stop-signal KILL --name gallery --mount src=uploads,dst=/uploads \
		localhost/box:1 sleep 9999999
	docker run -d --name notes --stop-signal KILL -v notes:/notes localhost/box:1 sleep 9999999`

// TestUndoOfFilesAndSwarm types the undos that a restore of single files and a restore of the whole swarm print.
func TestUndoOfFilesAndSwarm(t *testing.T) {
	s := oneFile{&shop{swarm: newSwarm(t, lab.Options{Name: "undo", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", undoSetup)
	s.succeeds("m1", `[ -n "$(docker ps -qf name=gallery)" ]`)
	const files = uploadsDir + "/kept /var/lib/docker/volumes/notes/_data/kept"
	s.on("m1", "echo old | tee "+files+" "+uploadsDir+"/deleted")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, withoutImages)
	s.does("backup", "run", "state")
	first := "-restore=" + s.backups()[0].ID
	typeUndo := func(restore result) {
		t.Helper()
		t.Log(restore.both())
		_, printed, isPrinted := strings.Cut(restore.stdout, "To undo the restore:\n  requeen apply ")
		if !isPrinted {
			t.Fatal("the restore has printed no undo")
		}
		flags, _, _ := strings.Cut(printed, "\n")
		t.Log(s.applies(0, strings.Fields(flags)...).both())
	}

	s.on("m1", "echo newer | tee "+files+"; rm "+uploadsDir+"/deleted")
	task := s.on("m1", "docker ps -qf name=gallery")
	restore := s.applies(0, first, "-only=volume.uploads", "-files=kept", "-files=deleted")
	s.shows("cat "+files, "old\nnewer")
	typeUndo(restore)
	s.shows("cat "+files+" "+uploadsDir+"/deleted; docker ps -qf name=gallery", "newer\nnewer\nold\n"+task)

	s.on("m1", "echo newest | tee "+files)
	restore = s.applies(0, first)
	s.shows("cat "+files, "old\nold")
	typeUndo(restore)
	s.shows("docker exec $(docker ps -qf name=gallery) cat /uploads/kept; docker exec notes cat /notes/kept", "newest\nnewest")
	s.shows("docker ps -aqf name=requeen-holder", "")
	s.nothingToDo()
}
