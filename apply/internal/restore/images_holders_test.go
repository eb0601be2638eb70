package restore_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// imageHolders records the loaded images that are held, and fails to hold them if it has a refusal.
type imageHolders struct {
	*applytest.Process
	refusal error

	mu   sync.Mutex
	held []string
}

func (h *imageHolders) StartHolders(ctx context.Context, node string, hold ports.PruneProtectionRequest) error {
	if len(hold.LoadedImages) > 0 && h.refusal != nil {
		return h.refusal
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, reference := range hold.LoadedImages {
		h.held = append(h.held, node+" "+hold.RestoreID+" "+reference)
	}
	return h.Process.StartHolders(ctx, node, hold)
}

func TestARestoreHoldsTheImagesThatItLoads(t *testing.T) {
	for name, c := range map[string]struct {
		tag, want string
		refusal   error
	}{
		"by its own tag":      {want: "db:1"},
		"by the plan's tag":   {tag: "db:restored", want: "db:restored"},
		"a holder that fails": {refusal: errors.New("no match for platform")},
	} {
		t.Run(name, func(t *testing.T) {
			w := applytest.New(3)
			w.Places = map[string]*applytest.Place{"m1 volume.pgdata": {Holds: "now"}, "m2 directory.etc": {Holds: "now"}}
			w.Images = map[string][]string{}
			w.AddBackupOf("offsite", "state", "20260228T030000Z-bbbbbb", "m1 volume.pgdata", "m2 directory.etc", "m1 image.db:1")
			p := runtest.RestorePlan(w, true)
			load := p.Steps[1]
			restore := load.DataRestore.ID
			load.Kind = document.LoadImage
			load.DataRestore = &document.DataRestore{ID: restore, Backup: load.DataRestore.Backup, Kind: state.DataImage, Name: "db:1", Tag: c.tag}
			p.Steps = slices.Insert(p.Steps, 1, load)
			for i := range p.Steps {
				p.Steps[i].ID, p.Steps[i].Origin = i+1, nil
			}
			holders := &imageHolders{Process: w.Process(), refusal: c.refusal}
			all := holders.Ports()
			all.Stopper = holders
			q := runtest.Request(p, t.TempDir())
			q.Approval.Typed = true
			if _, err := apply.Start(t.Context(), all, q); err != nil {
				t.Fatal(err)
			}
			notes := runtest.Texts(holders.Process, ports.Note)
			if c.refusal != nil && !strings.Contains(notes, c.refusal.Error()) {
				t.Errorf("no note names the failure: %q", notes)
			}
			if want := "m1 " + restore + " " + c.want; c.refusal == nil && !slices.Contains(holders.held, want) {
				t.Errorf("held %q, want %q", holders.held, want)
			}
			if left, _ := holders.ListHolders(t.Context(), "m1"); len(left) > 0 {
				t.Errorf("holders are left: %v", left)
			}
		})
	}
}
