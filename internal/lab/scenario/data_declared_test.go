//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestData loses an application with its volume, alone and with the whole swarm, and
// has its data back out of a bucket.
func TestData(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "v6", Suite: "sid", Managers: 1, Workers: 1})
	s.inBucket()
	s.deploysDatabase()
	s.edit("    from = \"follower\"\n  }\n", "    from = \"follower\"\n  }\n"+databaseVolume)
	s.append("\nrecovery {\n  allow = [\"start\", \"unlock\", \"force_new_cluster\", \"restore\"]\n}\n")

	s.leavesOddFiles(s.lab.Disk("w1", "volumes", "appdata", "_data"))
	s.killedWhileQuiet(3, func() {})
	s.comesBackToItsData(func() { s.killedWhileQuiet(5, s.prunesWhileQuiet) })
	s.declaresPlaces()
	before := s.rows()
	s.does("apply", "-auto-approve")
	s.databaseRuns()
	after := s.rows()
	s.nothingToDo()
	s.nothingLeft()
	s.does("backup", "verify", "latest")
	s.placesComeBack()

	// The application loses its data, the swarm lives.
	digest := s.digestOf(before)
	s.query("delete from t")
	p := s.planFile("data.plan", "-restore=latest", "-only=volume.app")
	s.does("apply", "-digest", p.Digest, "data.plan")
	s.databaseRuns()
	s.hasBack(before, after, digest)
	s.killedInRestore("quiesce", drawVariant(t, 1, 2, 3, 4, 5, 6), drawVariant(t, true, false), before, after, digest)
	s.killedInRestore("restore-volume", drawVariant(t, 1, 2, 3), true, before, after, digest)
	s.killedInRestore("restore-volume", drawVariant(t, 2, 3, 1), false, before, after, digest)
	if r := s.run("status", "-all"); !strings.Contains(strings.Join(strings.Fields(r.stdout), ""), "requeen-") {
		t.Errorf("status lists nothing that was set aside:\n%s", r.stdout)
	}

	// Every disk is new.
	s.powerCut([]string{"m1", "w1"}, func(n string) error {
		for _, dir := range []string{"swarm", "volumes", "containers"} {
			found, err := filepath.Glob(s.lab.Disk(n, dir+"*"))
			for _, dir := range found {
				if err == nil {
					err = os.RemoveAll(dir)
				}
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	s.recovers("restore", "m1")
	s.allBack()
	s.nothingHeld()
	s.plansToTheEnd() // w1 knows no swarm any more, and joins
	s.databaseRuns()
	s.hasBack(before, after, digest)
	s.hasOddFiles(s.lab.Disk("w1", "volumes", "appdata", "_data"))
}
