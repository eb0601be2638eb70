//go:build lab && torture

package scenario

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestMonthOn29 replays the script that the seed draws on Docker 29, with containerd's image store.
func TestMonthOn29(t *testing.T) {
	newLabBackend(t, "mn", "moby").replayAll(drawFrom("the month on 29", monthScripts(t)...))
}

// buildWithoutHomes is the commit of a build that has no record of homes, and leaves a moved volume under its name.
const buildWithoutHomes = "67d48fe8"

// TestMonthAfterRelease takes over a swarm that a release has backed up and moved. The copy that the release has left
// must raise no alarm, until the service starts on it.
func TestMonthAfterRelease(t *testing.T) {
	released := programOf(t, buildWithoutHomes)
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

// programOf builds requeen at a commit of git's history.
func programOf(t *testing.T, commit string) string {
	const script = `git -C ../../.. archive "$0" | tar -x -C "$1" && CGO_ENABLED=0 go -C "$1" build -ldflags '-s -w' -o requeen ./cmd/requeen`
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", script, commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", commit, err, out)
	}
	return filepath.Join(dir, "requeen")
}
