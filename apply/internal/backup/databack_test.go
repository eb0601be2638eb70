package backup_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestACommandAfterFails: the data are read by then, so the backup is made, and the run says
// at its end what failed.
func TestACommandAfterFails(t *testing.T) {
	for _, goesOn := range []bool{false, true} {
		w, p := runtest.WithData(func(s *document.DataSource) { s.Continue = goesOn })
		p.Steps[2].Data.Commands[0].Args = []string{"fail-to-tell"}
		process := w.Process()
		_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
		runtest.TheBackup(t, w, "a command after failed")
		if told := runtest.Texts(process, ports.Note); !strings.Contains(told, `the command "fail-to-tell" of volume.pgdata: it ended with 1`) {
			t.Errorf("told is\n%s", told)
		}
		var failed *apply.RunError
		if errors.As(err, &failed) == goesOn || err != nil && (failed.Diag.Code != "RQ450" || strings.Contains(err.Error(), "scaled to 0")) {
			t.Errorf("continue %v: %v", goesOn, err)
		}
	}
}

// stayAway is a swarm in which services have their scale and none of their tasks.
type stayAway struct{ ports.Data }

func (stayAway) ServiceResumed(_ context.Context, s ports.Shape) (bool, string, error) {
	return false, s.Service + " runs 0 of 3 tasks", nil
}

// TestAServiceThatIsNotUpAgain: as where its image was removed while it was down. The backup is made,
// and the run ends as a failure: nobody else knows who took the service down.
func TestAServiceThatIsNotUpAgain(t *testing.T) {
	w, p := runtest.WithData(nil)
	ports := w.Process().Ports()
	ports.Data = stayAway{ports.Data}
	_, err := apply.Start(context.Background(), ports, runtest.Request(p, t.TempDir()))
	runtest.TheBackup(t, w, "its service is not up again")
	var failed *apply.RunError
	if !errors.As(err, &failed) || failed.Diag.Code != "RQ450" || !strings.Contains(failed.Diag.Detail, "Db runs 0 of 3 tasks") {
		t.Errorf("the run ends with: %v", err)
	}
}

// startsSlowly is a swarm in which services have their tasks only once a manager was stopped.
type startsSlowly struct {
	ports.Data
	w *applytest.World
}

func (s startsSlowly) ServiceResumed(ctx context.Context, of ports.Shape) (bool, string, error) {
	if s.w.Stops() == 0 {
		return false, of.Service + " runs 0 of 3 tasks", nil
	}
	return s.Data.ServiceResumed(ctx, of)
}

// TestAServiceThatTakesLongToStart: what is up when the run ends is no failure of it, though nobody
// has waited for its tasks that long.
func TestAServiceThatTakesLongToStart(t *testing.T) {
	w, p := runtest.WithData(nil)
	process := w.Process()
	runPorts := process.Ports()
	runPorts.Data = startsSlowly{runPorts.Data, w}
	if _, err := apply.Start(context.Background(), runPorts, runtest.Request(p, t.TempDir())); err != nil {
		t.Errorf("the run ends with: %v", err)
	}
	if told := runtest.Texts(process, ports.Note); !strings.Contains(told, "some tasks do not run yet: db runs 0 of 3 tasks") {
		t.Errorf("told is\n%s", told)
	}
	runtest.TheBackup(t, w, "its service took long to start")
}

// startsAnew is a swarm in which a service takes ten minutes to start, and begins anew when the engine
// under it is stopped for the backup.
type startsAnew struct {
	ports.Data
	w     *applytest.World
	since *time.Time // when it was looked for first after that
}

func (s startsAnew) ServiceResumed(ctx context.Context, of ports.Shape) (bool, string, error) {
	now := s.w.Clock.Now()
	if s.w.Stops() > 0 && s.since.IsZero() {
		*s.since = now
	}
	if s.since.IsZero() || now.Sub(*s.since) < 10*time.Minute {
		return false, of.Service + " runs 0 of 3 tasks", nil
	}
	return s.Data.ServiceResumed(ctx, of)
}

// TestAServiceThatStartsAnewAtTheEnd: as on an only manager. It takes long to start, and is no failure.
func TestAServiceThatStartsAnewAtTheEnd(t *testing.T) {
	w, p := runtest.WithData(nil)
	ports := w.Process().Ports()
	ports.Data = startsAnew{ports.Data, w, new(time.Time)}
	if _, err := apply.Start(context.Background(), ports, runtest.Request(p, t.TempDir())); err != nil {
		t.Errorf("the run ends with: %v", err)
	}
	runtest.TheBackup(t, w, "its service began anew")
}

// TestNoRoomForTheJournal: from any moment on it can't be written. Every service has its
// scale at the end all the same, and nothing else is said.
func TestNoRoomForTheJournal(t *testing.T) {
	for from := 1; ; from++ {
		w, p := runtest.WithData(nil)
		n := 0
		q := runtest.WithFault(runtest.Request(p, t.TempDir()), func(string, string) error {
			if n++; n >= from {
				return errors.New("no space left on device")
			}
			return nil
		})
		_, err, _ := runtest.Start(w.Process(), q)
		if n < from {
			break
		}
		if wrong := w.AtScale(); err == nil || len(wrong) > 0 || strings.Contains(err.Error(), "may still be scaled to 0") {
			t.Errorf("no room from write %d on: %v: %v", from, wrong, err)
		}
		if _, _, err := runtest.Resume(t, w, q); err != nil {
			t.Errorf("no room from write %d on, and room again: %v", from, err)
		}
		runtest.TheBackup(t, w, "room again")
	}
}

// refuses is a swarm that does not take the new scale of one service.
type refuses struct {
	ports.Data
	service string
}

func (r refuses) ResumeService(ctx context.Context, s ports.Shape) error {
	if s.Service == r.service {
		return errors.New("rpc error: port '80' is already in use")
	}
	return r.Data.ResumeService(ctx, s)
}

// TestOneServiceDoesNotComeBack: the others do, and the failure names the one.
func TestOneServiceDoesNotComeBack(t *testing.T) {
	w, p := withTwo(nil)
	ports := w.Process().Ports()
	ports.Data = refuses{ports.Data, "web"}
	_, err := apply.Start(context.Background(), ports, runtest.Request(p, t.TempDir()))
	wrong := w.AtScale()
	if len(wrong) != 1 || !strings.HasPrefix(wrong[0], "web ") {
		t.Errorf("at the end %v", wrong)
	}
	var failed *apply.RunError
	if !errors.As(err, &failed) || failed.Diag.Code != "RQ431" || !strings.Contains(err.Error(), "may still be scaled to 0: web") ||
		!slices.Contains(strings.Fields(failed.Diag.Summary), "web") || w.Stops() > 0 {
		t.Errorf("%v, %d stops", err, w.Stops())
	}
}

// TestServicesDoNotWaitForACopy: a service that a cut run has left at rest gets its scale
// back, though a backup that is due waits for a repository into which another run copies.
func TestServicesDoNotWaitForACopy(t *testing.T) {
	w, p := runtest.WithData(nil)
	runtest.KillAfter(w, "QuiesceService")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); !killed {
		t.Fatal("not cut")
	}
	w.Hook = nil
	w.Clock.Advance(5 * time.Minute)
	w.Seize("offsite", "sha256:another")
	next := runtest.ThePlan(w)
	next.Steps = append([]document.Step{{ID: 1, Kind: document.Resume, Node: "m1", NodeID: "node1", Reason: "db is at rest", Risk: document.Safe,
		TimeoutSeconds: 300, Data: &document.DataWork{Services: []string{"db"}}}}, next.Steps...)
	for i := range next.Steps {
		next.Steps[i].ID = i + 1
	}
	process := w.Process()
	_, err, _ := runtest.Start(process, runtest.Elsewhere(t, next))
	var held *ports.HeldError
	if !errors.As(err, &held) || held.Repository != "offsite" || w.Stops() != 0 {
		t.Errorf("%d stops, %v", w.Stops(), err)
	}
	for _, wrong := range w.AtScale() {
		t.Errorf("%s\n%s", wrong, runtest.Texts(process, ports.Note))
	}
}

// TestACutRunWakesItsServicesBesideACopy: it is gone on with while another run copies into its
// repository, or removes backups there. That can take hours, and its services run meanwhile.
func TestACutRunWakesItsServicesBesideACopy(t *testing.T) {
	for _, port := range []string{"QuiesceService", "StoreData"} {
		w, p := runtest.WithData(nil)
		q := runtest.Request(p, t.TempDir())
		runtest.KillAfter(w, port)
		_, _, _ = runtest.Start(w.Process(), q)
		w.Hook = nil
		w.Clock.Advance(5 * time.Minute)
		w.FreeDeadLocks()
		other := w.Process()
		lock, err := other.Ports().Archive.Lock(t.Context(), "offsite", "sha256:another", 0)
		if err != nil || len(w.AtScale()) == 0 {
			t.Fatalf("nothing is at rest, or %v", err)
		}
		_, err, _ = runtest.Start(w.Process(), q)
		var held *ports.HeldError
		if wrong := w.AtScale(); !errors.As(err, &held) || len(wrong) > 0 || strings.Contains(err.Error(), "scaled to 0") {
			t.Errorf("cut after %s: %v: %v", port, wrong, err)
		}
		if err := lock.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			t.Errorf("cut after %s, the copy is over: %v", port, err)
		}
		runtest.TheBackup(t, w, port)
	}
}

// TestServicesOutliveALostQuorum: the managers are away for some minutes while a service is
// at rest. The run ends, nobody else has its lock, and the service has its scale back once
// they answer.
func TestServicesOutliveALostQuorum(t *testing.T) {
	w, p := runtest.WithData(func(s *document.DataSource) { s.Quiesce = []string{"db", "web"} })
	w.AddApplication("web", 1)
	for i := range p.Steps {
		if d := p.Steps[i].Data; d != nil && len(d.Services) > 0 {
			d.Services = []string{"db", "web"}
		}
	}
	crashed, back := false, false
	w.Hook = func(c applytest.Call) error {
		switch {
		case c.Port == "QuiesceService" && c.Stage == applytest.After && !crashed:
			crashed = true
			w.Crash("m2")
			w.Crash("m3")
		case c.Port == "ResumeService" && c.Stage == applytest.Before && !back:
			back = true
			w.Boot("m2")
			w.Boot("m3")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	var lost *apply.LockLostError
	if !errors.As(err, &lost) || !crashed || strings.Contains(err.Error(), "Another run") || !strings.Contains(err.Error(), "db, web were scaled back up") {
		t.Errorf("the run ends with: %v", err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

// TestServicesOutliveTheirRepository: it is away while they are at rest. Nobody else acts on
// the cluster, whose own lock the run has still, and they get their scale back at its end.
func TestServicesOutliveTheirRepository(t *testing.T) {
	for _, port := range []string{"QuiesceService", "ServiceQuiesced", "StoreData"} {
		w, p := runtest.WithData(nil)
		w.Hook = func(c applytest.Call) error {
			if c.Port == port && c.Stage == applytest.After {
				w.SetAway("offsite", "503 Service Unavailable")
			}
			return nil
		}
		process := w.Process()
		_, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
		if err == nil {
			t.Errorf("away after %s: no error", port)
		}
		for _, wrong := range w.AtScale() {
			t.Errorf("away after %s: %s\n%v\n%s", port, wrong, err, runtest.Texts(process, ports.Note))
		}
	}
}

// TestARecoveryLeavesNoServiceAtRest: the quorum was lost while a service was at rest for its data. Once
// the swarm is back the service has its scale, and has it before a command judges whether all serves.
func TestARecoveryLeavesNoServiceAtRest(t *testing.T) {
	w, p := runtest.WithData(nil)
	runtest.KillAfter(w, "StoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); !killed || len(w.AtScale()) == 0 {
		t.Fatal("nothing was left at rest")
	}
	w.SetEngine("m1", false)
	w.SetEngine("m2", false)
	w.Clock.Advance(5 * time.Minute)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RunCheck" && c.Stage == applytest.Before && w.Apps["db"].Scale == 0 {
			return errors.New("the database does not answer")
		}
		return nil
	}
	back := runtest.RecoveryPlan(t, w)
	if back.Recovery == nil || back.Recovery.Rung != document.RungStart {
		t.Fatalf("planned: %s", back.Summary)
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Approved(back, t.TempDir())); err != nil {
		t.Error(err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

// comesLate is a service whose tasks take a while to start.
type comesLate struct {
	ports.Data
	asked *int
}

func (c comesLate) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	if *c.asked++; *c.asked < 3 {
		return false, s.Service + " has 0 of 3 tasks", nil
	}
	return c.Data.ServiceResumed(ctx, s)
}

// TestARecoveredSwarmIsJudgedOnceItsServicesRun: a service was left at rest, and a command needs it.
func TestARecoveredSwarmIsJudgedOnceItsServicesRun(t *testing.T) {
	w, p := runtest.WithData(nil)
	runtest.KillAfter(w, "StoreData")
	if _, _, killed := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); !killed {
		t.Fatal("it was not cut")
	}
	w.SetEngine("m1", false)
	w.SetEngine("m2", false)
	w.Clock.Advance(5 * time.Minute)
	asked := 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RunCheck" && c.Stage == applytest.Before && asked < 3 {
			return errors.New("the database does not answer")
		}
		return nil
	}
	back := runtest.RecoveryPlan(t, w)
	ports := w.Process().Ports()
	ports.Data = comesLate{ports.Data, &asked}
	if _, err := apply.Start(t.Context(), ports, runtest.Approved(back, t.TempDir())); err != nil {
		t.Error(err)
	}
}
