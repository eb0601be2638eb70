//go:build lab && torture

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestMonthOn29 replays the script that the seed draws on Docker 29, with containerd's image store.
func TestMonthOn29(t *testing.T) {
	newLabBackend(t, "mn", "moby").replayAll(drawFrom("the month on 29", monthScripts(t)...))
}

// lastRelease is the commit of a release that has no record of homes, and leaves a moved volume under its name.
const lastRelease = "67d48fe8"

// TestMonthAfterRelease takes over a swarm that a release has backed up and moved. The copy that the release has left
// must raise no alarm, until the service starts on it.
func TestMonthAfterRelease(t *testing.T) {
	released := releasedProgram(t)
	b := newLabBackend(t, "mr", "sid")
	run := b.newRun(t)
	b.program = released
	must(t, run.Play(`
		hosts 1 1
		deploy notes files free w1
		configure init
		move notes m1
		expect tasks notes@m1
		expect copy notes@w1`))
	b.program = ""
	must(t, run.Play(`
		backup
		expect exit 0
		status
		expect exit 0
		misplace notes w1
		expect tasks notes@w1 without its data
		check
		expect tasks notes@m1`))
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
