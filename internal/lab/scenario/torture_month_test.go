//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/schema"
)

// TestLongMonth has each edit and each event, in the order that the seed draws.
func TestLongMonth(t *testing.T) { newMonthSwarm(t, "ml").month(longMonth) }

// TestMonthOn29 is a short month on Docker 29, with containerd's image store.
func TestMonthOn29(t *testing.T) {
	newSwarm(t, lab.Options{Name: fmt.Sprint("mn", seed.Value()), Suite: "moby", Managers: 3, Workers: 1}).month(shortMonth)
}

// lastRelease is the commit of a release that has no record of homes, and leaves a moved volume under its name.
const lastRelease = "67d48fe8"

// TestMonthAfterRelease is a short month on a swarm that a release has backed up and moved.
func TestMonthAfterRelease(t *testing.T) {
	released := releasedProgram(t)
	newMonthSwarm(t, "mr").monthAfter(func(e *editedSwarm) { e.upgradesFrom(released) }, shortMonth)
}

// releasedProgram builds lastRelease from git's history, unless RQ_LAB_RELEASE names that program.
func releasedProgram(t *testing.T) string {
	if path := os.Getenv("RQ_LAB_RELEASE"); path != "" {
		return path
	}
	const script = `git -C ../../.. archive "$0" | tar -x -C "$1" && CGO_ENABLED=0 go -C "$1" build -ldflags '-s -w' -o requeen ./cmd/requeen`
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", script, lastRelease, dir).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", lastRelease, err, out)
	}
	return filepath.Join(dir, "requeen")
}

// upgradesFrom lets a release write the configuration, back up and move a service. That configuration has to stay green.
func (e *editedSwarm) upgradesFrom(released string) {
	e.program = released
	e.initialises()
	e.does("apply", "-auto-approve")
	a := drawFrom("moved by the release", freeServices...)
	old := e.nodeOf(a)
	taker := drawFrom("taker", lists.Filter(e.blocks(""), func(n schema.Node) bool { return n.Name != old.Name })...)
	e.setsTakes(taker.Name, []string{a.name})
	e.does(cutOver...)
	e.requiresOn(a, taker)
	e.on(e.hostOf(old), "test -s "+a.directory()+"/log")
	e.unties(a)

	e.program = ""
	e.backsUpOnSchedule()
	e.does("status")
	e.enables("strict_status")
}

// newMonthSwarm names the lab by the seed, so that several seeds can run at once.
func newMonthSwarm(t *testing.T, prefix string) *swarm {
	return newSwarm(t, lab.Options{Name: fmt.Sprint(prefix, seed.Value()), Suite: "sid", Managers: 3, Workers: 1})
}
