package backup_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// holdersOnM2 are the holders of a swarm whose tasks run on m2.
type holdersOnM2 struct {
	mu      sync.Mutex
	held    []string
	refusal error
}

func (h *holdersOnM2) HoldImages(_ context.Context, node string, services []string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if node != "m2" {
		return nil
	}
	if h.refusal == nil {
		h.held = append(h.held, services...)
	}
	return h.refusal
}

func (h *holdersOnM2) HeldImages(_ context.Context, node string) ([]string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if node != "m2" {
		return nil, nil
	}
	return slices.Clone(h.held), nil
}

func (h *holdersOnM2) ReleaseImages(_ context.Context, _ string, services []string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.held = slices.DeleteFunc(h.held, func(name string) bool { return slices.Contains(services, name) })
	return nil
}

// TestImagesAreHeldWhileQuiesced: from before the tasks go until they are back. A holder that was left for a removed
// service goes too, and one that can't start costs no backup.
func TestImagesAreHeldWhileQuiesced(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("no such runtime")} {
		w, p := runtest.WithData(nil)
		holders := &holdersOnM2{held: []string{"other"}, refusal: refusal}
		w.Hook = func(c applytest.Call) error {
			scales := c.Port == "QuiesceService" || c.Port == "ResumeService"
			if scales && slices.Contains(holders.held, "db") != (refusal == nil) {
				t.Errorf("at %s the holders are %q", c.Port, holders.held)
			}
			return nil
		}
		process := w.Process()
		ports := process.Ports()
		ports.ImageHolders = holders
		if _, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir())); err != nil {
			t.Fatal(err)
		}
		runtest.TheBackup(t, w, "at the end")
		if len(holders.held) > 0 {
			t.Errorf("left are %q", holders.held)
		}
		if notes := runtest.Texts(process, apply.Note); strings.Contains(notes, "prune") != (refusal != nil) {
			t.Errorf("the notes are %s", notes)
		}
	}
}
