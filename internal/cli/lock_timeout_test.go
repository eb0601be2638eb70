package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
)

// once does something when a text is written for the first time.
type once struct {
	strings.Builder
	text string
	does func()
}

func (o *once) Write(p []byte) (int, error) {
	n, err := o.Builder.Write(p)
	if o.does != nil && strings.Contains(o.String(), o.text) {
		o.does()
		o.does = nil
	}
	return n, err
}

// TestWaitsForALivingRun: a command that needs the lock of a repository gets it once the run that holds it
// lets go of it, and without -lock-timeout names that run and fails.
func TestWaitsForALivingRun(t *testing.T) {
	id, place := withData(t)
	repo, err := repository.Open(t.Context(), repository.Options{URL: "file://" + filepath.Dir(filepath.Dir(place)), Cluster: "prod"})
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	held, err := repo.Lock().Acquire(t.Context(), lock.Options{Owner: "bob@ci pid 7", HeartbeatEvery: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	remove := []string{"backup", "remove", "-force", "-auto-approve", id}
	if status, _, errOut := typed(remove...); status != 1 || !strings.Contains(unwrapped(errOut), "held by bob@ci pid 7") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	errOut := &once{text: "bob@ci pid 7", does: func() {
		if err := held.Release(t.Context()); err != nil {
			t.Error(err)
		}
	}}
	if status := run(append(remove, "-lock-timeout=1s"), strings.NewReader(""), io.Discard, errOut); status != 0 || !strings.Contains(errOut.String(), "Waiting for another run, at most 1s: ") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	if _, err := os.Lstat(place); err == nil {
		t.Error("the backup is there still")
	}
}
