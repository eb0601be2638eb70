package view_test

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// goodServer has 20 applications, all of which are in its newest backup.
func goodServer(cfg *schema.Config, st *state.State) { backedUpStacks(20, cfg, st) }

func backedUpStacks(count int, cfg *schema.Config, st *state.State) {
	stacks(count)(cfg, st)
	block, repository := &cfg.Backups[0], &st.Repositories[0]
	block.Applications, block.Keep = &schema.Applications{Images: schema.ImagesNone, Timeout: time.Hour}, &schema.Keep{Daily: 7}
	repository.Usage, repository.Room = &state.Usage{Bytes: 3 << 30, RecentBytes: 90 << 20}, &state.Room{FreeBytes: 400 << 30, TotalBytes: 500 << 30}
	newest := &repository.Backups[0]
	for i := range st.Swarm.Applications {
		a, volume := &st.Swarm.Applications[i], st.Host("w1").Storage.Volumes[i]
		a.Failure, a.Tasks[0].Running, a.Stack = "", true, "customer-portal-"+a.Name
		newest.Data = append(newest.Data, state.BackupData{Kind: state.DataVolume, Name: volume.Name, Node: "w1", Found: true, Application: a.Stack,
			Files: 12, Bytes: volume.Bytes, TakenAt: newest.TakenAt})
	}
}

func TestAGoodServerFitsOnOneScreen(t *testing.T) {
	r := report(t, "fresh", goodServer)
	r.Schedules = []status.Schedule{{Backup: "state", Node: "m1", Next: "03:10 (Europe/Amsterdam)"}}
	text := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(r, false) })
	fits(t, "status", text, 80)
	if strings.Count(text, "\n") > 24 || !strings.HasPrefix(text, "Cluster prod: no problems found\n") {
		t.Errorf("it does not open with the verdict on one screen:\n%s", text)
	}
	golden(t, filepath.Join("testdata", "applications", "status-good.txt"), text)
	all := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(r, true) })
	fits(t, "status -all", all, 80)
	golden(t, filepath.Join("testdata", "applications", "status-good-all.txt"), all)
}

func TestFiftyApplicationsAndTwentyRemovedStacksFitIn24Lines(t *testing.T) {
	r := report(t, "fresh", func(cfg *schema.Config, st *state.State) {
		backedUpStacks(50, cfg, st)
		b := &st.Repositories[0].Backups[0]
		for i := range 20 {
			name := fmt.Sprintf("preview-%d", i)
			b.Changes = append(b.Changes, state.DataChange{Kind: state.SourceAbandoned, Source: "volume." + name,
				Application: name, Before: b.ID, At: b.TakenAt.Add(-time.Duration(i) * time.Hour)})
		}
	})
	for _, width := range []int{0, 80} {
		text := shown(view.Screen{Width: width}, func(s view.Screen) { s.Status(r, false) })
		fits(t, "status", text, cmp.Or(width, 100))
		if r.Verdict != status.Fine || strings.Count(text, "\n") > 24 || !strings.Contains(text, "20 removed applications") {
			t.Errorf("width %d:\n%s", width, text)
		}
	}
	all := shown(view.Screen{}, func(s view.Screen) { s.Status(r, true) })
	if fits(t, "status -all", all, 100); strings.Count(all, "-only=application.preview-") != 20 || strings.Count(all, "\ncustomer-portal") != 50 {
		t.Errorf("-all lacks details:\n%s", all)
	}
}
