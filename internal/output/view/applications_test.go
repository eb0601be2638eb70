package view_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func shown(s view.Screen, write func(view.Screen)) string {
	var out bytes.Buffer
	s.Out = &out
	write(s)
	return out.String()
}

// stacks runs so many services on w1, each with a volume; the last one has no image.
func stacks(count int) func(*schema.Config, *state.State) {
	return func(cfg *schema.Config, st *state.State) {
		opened(cfg, st)
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		w1 := st.Host("w1")
		for i := range count {
			name := fmt.Sprintf("app%03d", i)
			w1.Storage.Volumes = append(w1.Storage.Volumes, state.LocalVolume{Name: name + "_data", Driver: "local", Bytes: int64(i+1) << 20})
			st.Swarm.Applications = append(st.Swarm.Applications, state.Application{Name: name, Mode: state.ModeReplicated, Replicas: 1, Image: "app:1", Constraints: []string{"node.hostname==w1"},
				Mounts: []state.DataMount{{Type: state.MountVolume, Source: name + "_data"}}, Tasks: []state.PlannedTask{{Slot: 1, NodeID: w1.NodeID(), Running: i < count-1}}})
		}
		st.Swarm.Applications[count-1].Failure = "No such image: app:1"
	}
}

func TestStatusOfApplications(t *testing.T) {
	for _, count := range []int{5, 200} {
		r := report(t, "fresh", stacks(count))
		text := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(r, false) })
		fits(t, "status", text, 80)
		golden(t, filepath.Join("testdata", "applications", fmt.Sprintf("status-%d.txt", count)), text)
		if all := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(r, true) }); strings.Count(all, "_data  w1 ") != count {
			t.Errorf("-all does not list %d volumes:\n%s", count, all)
		}
	}
	metrics := view.Metrics(report(t, "fresh", stacks(5)))
	eachOnce(t, metrics)
	golden(t, filepath.Join("testdata", "applications", "metrics.prom"), metrics)
}

func TestStatusIsNotJustFineWhileDataAreUnprotected(t *testing.T) {
	r := report(t, "fresh", func(cfg *schema.Config, st *state.State) {
		stacks(2)(cfg, st)
		st.Swarm.Applications[1].Failure = ""
	})
	text := shown(view.Screen{}, func(s view.Screen) { s.Status(r, false) })
	if r.Verdict != status.Fine || !strings.Contains(text, "no problems found, but some application data is not backed up\n") {
		t.Errorf("%s:\n%s", r.Verdict, text)
	}
}

func TestFirstSources(t *testing.T) {
	a := &status.Applications{NotChecked: []string{"w2"}, Pending: []document.UnprotectedSource{
		{Source: "volume.db", Node: "w1", Bytes: 700 << 20, Services: []string{"db"}}, {Source: "directory./srv/notes", Node: "m1", Containers: []string{"notes"}}}}
	golden(t, filepath.Join("testdata", "applications", "init.txt"), shown(view.Screen{Width: 80}, func(s view.Screen) { s.WriteFirstBackupSources(a) }))
}

// manyServices is a plan that reads 200 found sources, and whose last 30 services have problems.
func manyServices() view.Review {
	p := &document.Plan{Cluster: "prod", Summary: "a backup", Condition: cluster.Condition{Name: cluster.Healthy, Reason: "m1 leads."}, FirstBackups: []string{"state"},
		Recovery: &document.Recovery{Rung: document.RungRestore, ID: "e1", Backup: "b1", Repository: "nas", Node: "m1", Address: "10.0.0.11:2377"},
		Steps:    []document.Step{{ID: 1, Kind: document.ArchiveData, Node: "w1", Risk: document.Safe, Reason: "Reads.", Margin: document.Margin{Managers: 1, Up: 1, Quorum: 1}, Data: &document.DataWork{}}}}
	for i := range 200 {
		name := fmt.Sprintf("app%03d", i)
		p.Steps[0].Data.Sources = append(p.Steps[0].Data.Sources, document.DataSource{Kind: state.DataVolume, Name: name, Node: "w1", Found: true, Bytes: int64(i) << 20, Services: []string{name}})
		s := document.ServiceForecast{Name: name, Ran: i > 0, Image: document.ImageFromBackup, Data: []string{"volume." + name}, Nodes: []string{"w1"}}
		if i >= 170 {
			s.Problems = []string{"no node has the label " + []string{"ssd", "gpu"}[i%2]}
		}
		p.Services = append(p.Services, s)
	}
	return view.Review{Plan: withForecasts(p), Digest: "sha256:0", File: "a.plan"}
}

// withForecasts gives a recovery's plan a forecast for each of its services.
func withForecasts(p *document.Plan) *document.Plan {
	var troubles, others []document.Forecast
	for _, s := range p.Services {
		f := document.Forecast{Name: s.Name, Application: s.Name, Outcome: document.Starts, Text: "runs afterwards."}
		if len(s.Problems) > 0 {
			f.Outcome, f.Text = document.MayNotRun, "may not run: "+strings.Join(s.Problems, "; ")+"."
			troubles = append(troubles, f)
		} else if s.Ran {
			others = append(others, f)
		}
	}
	p.Applications = append(troubles, others...)
	return p
}

func TestPlansOfApplications(t *testing.T) {
	r := manyServices()
	write := func(s view.Screen) { s.Plan(r.Plan, r.Digest) }
	html := page(t, r)
	wellFormed(t, "applications", html)
	formats := map[string]string{"plan.txt": shown(view.Screen{Width: 80}, write), "plan-compact.txt": shown(view.Screen{Width: 80, Compact: true}, write), "plan.md": r.Markdown()}
	for file, text := range formats {
		golden(t, filepath.Join("testdata", "applications", file), text)
	}
	if !strings.Contains(html, "make backup") || strings.Count(html, "</td><td>app") != 200 {
		t.Error("the page lacks the first backup, or some sources")
	}
	formats["html"] = html
	for format, text := range formats {
		for _, s := range r.Plan.Services[170:] {
			if !regexp.MustCompile(s.Name + `(,|:|\s+and)`).MatchString(text) {
				t.Errorf("%s does not name the problem of %s", format, s.Name)
			}
		}
	}
}

func TestNothingToDoButDataAreUnprotected(t *testing.T) {
	for code, change := range map[string]func(*document.Plan){
		diag.DataUnprotected: func(p *document.Plan) { p.Unprotected = []document.UnprotectedSource{{Source: "volume.db"}} },
		diag.NodeNotChecked:  func(p *document.Plan) { p.NotChecked = []string{"w2"} },
	} {
		r := reviewed(t, "fresh")
		change(r.Plan)
		r.Plan.Hazards = append(r.Plan.Hazards, document.Hazard{Code: code, Text: "Something is open."})
		for _, text := range []string{r.Markdown(), page(t, r), shown(view.Screen{}, func(s view.Screen) { s.Nothing(r.Plan) }),
			shown(view.Screen{Compact: true}, func(s view.Screen) { s.Plan(r.Plan, r.Digest) })} {
			if !strings.Contains(text, "Nothing to do, but") || !strings.Contains(text, code) || strings.Contains(text, "everything is as configured") {
				t.Errorf("%s:\n%s", code, text)
			}
		}
	}
}

func TestBackupsOfApplications(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 10, 0, 0, time.UTC)
	alone := state.Backup{ID: "20260228T031000Z-0a1b2c", Kind: state.KindRegular, Backup: "state", Node: "m1", TakenAt: at, Verified: "raft", Stored: []state.StoredObject{{Name: "swarm.tar", Size: 9000}},
		Omitted: &state.BackupOmissions{Volumes: 3, Images: 1, Bytes: 790 << 20, NotChecked: []string{"w2"}}}
	whole := alone
	whole.ID, whole.Omitted = "20260301T031000Z-0a1b2c", nil
	whole.Data = []state.BackupData{{Kind: state.DataImage, Name: "app:1", Node: "m1", Found: true, Bytes: 900 << 20}}
	for i := range 200 {
		d := state.BackupData{Kind: state.DataVolume, Name: fmt.Sprintf("app%03d", i), Node: "w1", Found: true, Application: "shop", Files: 12, Bytes: int64(i+1) << 20, Missing: i%10 == 5}
		d.Object = d.Name + ".tar"
		whole.Data, whole.Stored = append(whole.Data, d), append(whole.Stored, state.StoredObject{Name: d.Object, Size: 1000})
	}
	whole.Data[1].ShrunkFrom = 700 << 20
	golden(t, filepath.Join("testdata", "applications", "backups.txt"), shown(view.Screen{}, func(s view.Screen) {
		s.Backups([]state.Repository{{Name: "nas", URL: "file:///nas", Backups: []state.Backup{whole, alone}}}, at)
		s.Backup(whole, "nas", at)
		s.Backup(alone, "nas", at)
	}))
	if all := shown(view.Screen{All: true}, func(s view.Screen) { s.Backup(whole, "nas", at) }); strings.Count(all, "\n    shop         volume.app") != 180 {
		t.Errorf("-all does not list every volume:\n%s", all)
	}
	if lines := view.DrilledSources(alone, nil, false); len(lines) != 1 || !strings.Contains(lines[0], "only the swarm state") {
		t.Errorf("a drill without data says %q", lines)
	}
	drilled := []state.DrillData{{Source: "volume.app000", Files: 2}, {Source: "volume.app001", Problem: "it is damaged"}, {Source: "volume.app002", Files: 3}}
	if lines := view.DrilledSources(whole, drilled, false); len(lines) != 2 || !strings.Contains(lines[0], "damaged") || !strings.HasPrefix(lines[1], "2 discovered sources: 5 files") {
		t.Errorf("a drill says %q", lines)
	}
}
