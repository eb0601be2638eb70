package backup_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// withTwo is withData with a second volume on another node, which web uses.
func withTwo(edit func(db, web *document.DataSource)) (*applytest.World, *document.Plan) {
	w, p := runtest.WithData(nil)
	w.AddApplication("web", 2)
	for i := range p.Steps {
		d := p.Steps[i].Data
		if d == nil {
			continue
		}
		second := d.Sources[0]
		second.Name, second.Volume, second.Node, second.Quiesce = "uploads", "uploads", "m3", []string{"web", "db"}
		d.Sources, d.Services = append(d.Sources, second), []string{"db", "web"}
		if edit != nil {
			edit(&d.Sources[0], &d.Sources[1])
		}
	}
	return w, p
}

// others act on the services between two calls of a run.
type others struct {
	ports.Data
	after func(port, service string)
}

func (o others) QuiesceService(ctx context.Context, s ports.Shape) (string, error) {
	scale, err := o.Data.QuiesceService(ctx, s)
	o.after("QuiesceService", s.Service)
	return scale, err
}

func (o others) ResumeService(ctx context.Context, s ports.Shape) error {
	err := o.Data.ResumeService(ctx, s)
	o.after("ResumeService", s.Service)
	return err
}

// runWith runs a plan while others act, and tells for how long db was at rest.
func runWith(w *applytest.World, q apply.Request, act func(port, service string)) (process *applytest.Process, down time.Duration, err error) {
	process = w.Process()
	ports := process.Ports()
	var since time.Time
	ports.Data = others{ports.Data, func(port, service string) {
		if service == "db" && port == "QuiesceService" && since.IsZero() {
			since = w.Clock.Now()
		}
		if service == "db" && port == "ResumeService" && down == 0 {
			down = max(w.Clock.Now().Sub(since), 1)
		}
		act(port, service)
	}}
	_, err = apply.Start(context.Background(), ports, q)
	return process, down, err
}

// TestAServiceThatIsRemovedEndsTheWait: its source is left out, or the run fails, and
// nobody else is kept at rest for it.
func TestAServiceThatIsRemovedEndsTheWait(t *testing.T) {
	for _, goesOn := range []bool{false, true} {
		w, p := withTwo(func(_, web *document.DataSource) { web.Continue = goesOn })
		w.Lingering = map[string]bool{"web": true}
		_, down, err := runWith(w, runtest.Request(p, t.TempDir()), func(port, service string) {
			if service == "web" && port == "QuiesceService" {
				delete(w.Apps, "web")
			}
		})
		if wrong := w.AtScale(); down > 30*time.Second || len(wrong) > 0 {
			t.Errorf("continue %v: db was at rest for %s, and at the end %v", goesOn, down, wrong)
		}
		if !goesOn {
			if err == nil || !strings.Contains(err.Error(), "has no service web") || w.Stops() > 0 {
				t.Errorf("%v, %d stops", err, w.Stops())
			}
			continue
		}
		data := w.State().Repositories[0].Backups[0].Data
		if err != nil || len(data) != 2 || data[0].Missing || data[0].Consistency != state.DataQuiesced || !data[1].Missing {
			t.Errorf("%v: the manifest tells %+v", err, data)
		}
	}
}

// TestTasksThatDoNotEnd: a service is waited for as long as its tasks may take to end, and
// not as long as the reading may take.
func TestTasksThatDoNotEnd(t *testing.T) {
	for _, stop := range []time.Duration{0, 10 * time.Minute} {
		w, p := withTwo(func(_, web *document.DataSource) { web.Continue = true })
		for i := range p.Steps {
			if d := p.Steps[i].Data; d != nil {
				d.StopSeconds = int(stop / time.Second)
				p.Steps[i].TimeoutSeconds = 4000
			}
		}
		w.Lingering = map[string]bool{"web": true}
		process, down, err := runWith(w, runtest.Request(p, t.TempDir()), func(string, string) {})
		longest := p.Steps[0].Data.StopTime()
		if wrong := w.AtScale(); err != nil || down < longest || down > longest+30*time.Second || len(wrong) > 0 {
			t.Errorf("db was at rest for %s where %s are given, at the end %v: %v", down, longest, wrong, err)
		}
		if told := runtest.Texts(process, ports.Note); !strings.Contains(told, "Web has 1 task that is not over.\n") || strings.Contains(told, "db has") {
			t.Errorf("told is\n%s", told)
		}
	}
}

// TestAnAutoscaler gives a service tasks again whenever it has none. It is scaled down once
// more, and then let alone.
func TestAnAutoscaler(t *testing.T) {
	w, p := runtest.WithData(nil)
	times := 0
	_, _, err := runWith(w, runtest.Request(p, t.TempDir()), func(port, service string) {
		if port == "QuiesceService" {
			times++
			w.Apps["db"].Scale = 3
		}
	})
	if wrong := w.AtScale(); err == nil || !strings.Contains(err.Error(), "an autoscaler") || times != 2 || len(wrong) > 0 {
		t.Errorf("scaled down %d times, %v, at the end %v", times, err, wrong)
	}
	w, p = runtest.WithData(nil)
	once := false
	_, _, err = runWith(w, runtest.Request(p, t.TempDir()), func(port, service string) {
		if port == "QuiesceService" && !once {
			once = true
			w.Apps["db"].Scale = 3
		}
	})
	if err != nil {
		t.Errorf("scaled up once: %v", err)
	}
	runtest.TheBackup(t, w, "scaled up once")
}

// deploys is a swarm that brings a new release of every service to its tasks, until some time.
type deploys struct {
	ports.Data
	clock *applytest.Clock
	until time.Time
}

func (d deploys) QuiesceService(ctx context.Context, s ports.Shape) (string, error) {
	if d.clock.Now().Before(d.until) {
		return "", &ports.UpdatingError{Service: s.Service}
	}
	return d.Data.QuiesceService(ctx, s)
}

// TestADeploymentIsWaitedFor: a service that gets a new release just then is brought to rest once
// that is over. Where it takes too long the service is left alone, and the failure says why.
func TestADeploymentIsWaitedFor(t *testing.T) {
	for _, takes := range []time.Duration{time.Minute, time.Hour} {
		w, p := runtest.WithData(nil)
		ports := w.Process().Ports()
		ports.Data = deploys{ports.Data, w.Clock, w.Clock.Now().Add(takes)}
		_, err := apply.Start(context.Background(), ports, runtest.Request(p, t.TempDir()))
		if takes == time.Minute {
			if err != nil {
				t.Errorf("it takes %s: %v", takes, err)
			}
			runtest.TheBackup(t, w, "after a deployment")
			continue
		}
		if wrong := w.AtScale(); err == nil || !strings.Contains(err.Error(), "is updating the service db") || len(wrong) > 0 || w.Stops() > 0 {
			t.Errorf("it takes %s: %v, at the end %v, %d stops", takes, err, wrong, w.Stops())
		}
	}
}

// deploysWeb is a swarm that brings a new release of web to its tasks for hours, and in which the tasks
// of the others take a moment to end.
type deploysWeb struct {
	ports.Data
	looked map[string]bool
}

func (d deploysWeb) QuiesceService(ctx context.Context, s ports.Shape) (string, error) {
	if s.Service == "web" {
		return "", &ports.UpdatingError{Service: s.Service}
	}
	return d.Data.QuiesceService(ctx, s)
}

func (d deploysWeb) ServiceQuiesced(ctx context.Context, s ports.Shape) (bool, string, error) {
	done, seen, err := d.Data.ServiceQuiesced(ctx, s)
	if done && !d.looked[s.Service] {
		d.looked[s.Service] = true
		return false, s.Service + " has tasks that have not ended: 1", nil
	}
	return done, seen, err
}

// TestADeploymentCostsNoOtherData: a backup that may be made without the data of a service that gets a
// new release is made without them, and the tasks of the others have their time to end.
func TestADeploymentCostsNoOtherData(t *testing.T) {
	w, p := withTwo(func(_, web *document.DataSource) { web.Continue = true })
	for i := range p.Steps {
		if d := p.Steps[i].Data; d != nil {
			d.Services = []string{"web", "db"}
		}
	}
	ports := w.Process().Ports()
	ports.Data = deploysWeb{ports.Data, map[string]bool{}}
	if _, err := apply.Start(context.Background(), ports, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	data := w.State().Repositories[0].Backups[0].Data
	if len(data) != 2 || data[0].Missing || data[0].Consistency != state.DataQuiesced || !data[1].Missing {
		t.Errorf("the manifest tells %+v", data)
	}
	if wrong := w.AtScale(); len(wrong) > 0 {
		t.Errorf("at the end %v", wrong)
	}
}

// TestVolumesOfOneMoment: of two volumes that belong together one was read when the run was
// cut. The service ran in between, so both are read anew.
func TestVolumesOfOneMoment(t *testing.T) {
	for at := 1; ; at++ {
		w, p := withTwo(func(_, wal *document.DataSource) { wal.Node = "m2" })
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q := cut.Attach(w, runtest.Request(p, t.TempDir()))
		_, _, killed := runtest.Start(w.Process(), q)
		if !killed {
			break
		}
		w.Hook = nil
		w.ResumeByHand() // the next plan, from another machine
		w.Clock.Advance(40 * time.Minute)
		if _, found, _ := apply.Resume(q.JournalRoot, p.Cluster); !found && len(w.End(1)) == 0 {
			continue
		}
		if again, _, err := runtest.Resume(t, w, q); err != nil {
			t.Errorf("cut %d (%s): %v\n%s", at, cut.Where, err, runtest.Texts(again, ports.Note))
			continue
		}
		data := w.State().Repositories[0].Backups[0].Data
		apart := data[1].TakenAt.Sub(data[0].TakenAt)
		if data[0].Consistency != state.DataQuiesced || data[1].Consistency != state.DataQuiesced || apart > time.Minute {
			t.Errorf("cut %d (%s): read %s apart, %s and %s", at, cut.Where, apart, data[0].Consistency, data[1].Consistency)
		}
	}
}

// TestAScaleIsGivenBackOnce: web's tasks do not end, its source is left out, and web has its scale again.
// Its owner then scales it to 0, and the end of the run leaves that as it is.
func TestAScaleIsGivenBackOnce(t *testing.T) {
	w, p := withTwo(func(_, web *document.DataSource) { web.Continue = true })
	w.Lingering = map[string]bool{"web": true}
	resumed := 0
	_, _, err := runWith(w, runtest.Request(p, t.TempDir()), func(port, service string) {
		if service == "web" && port == "ResumeService" {
			if resumed++; resumed == 1 {
				w.Apps["web"].Scale = 0
			}
		}
	})
	if err != nil || resumed < 2 || w.Apps["web"].Scale != 0 {
		t.Errorf("%v: web was told %d times and has %d replicas", err, resumed, w.Apps["web"].Scale)
	}
}
