package others

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// user is a machine on which requeen is typed. What it does is what the commands do, with a
// person at the prompt who agrees.
type user struct {
	s        *scene
	name     string
	journals string
	// alone tells that nobody is there who could be asked, as with a schedule.
	alone bool
	only  string // the backup that it makes, where it is one
	asks  wish
	made  []string // blocks whose backup an interrupted run of the same request has just made
	ran   apply.Result
	notes []string // of its runs
	done  bool     // what it asks for was an interrupted run, and is finished
}

// wish is what is asked of a plan beside what is declared.
type wish struct {
	backup  bool
	first   bool // the first backups after a recovery
	restore string
	onto    string
	only    []string
	exclude []string
	givenUp []string // -approve=RQ188:SOURCE
	targets []string
}

// run is a plan that is carried out.
type run struct {
	by      *user
	p       *document.Plan
	digest  string
	process *applytest.Process
	// approved tells that somebody has approved it, and that this still holds: he was asked
	// in this very call of the command, or the run has begun to replace something.
	approved bool
	begun    bool // to replace something
	step     int  // that it is at
	// down are the services without tasks, with since when.
	down map[string]time.Time
	// sawDown are the services that had no running task at its last observation.
	sawDown []string
}

// cut is the panic that stands for the end of a process.
type cut struct{}

// errCut tells that the process was ended.
var errCut = errors.New("the process was ended")

var ctx = context.Background()

// apply is requeen apply: it finishes what was cut, plans, asks and runs. It gives the new
// plan.
func (u *user) apply(w wish) (p *document.Plan, err error) {
	u.asks, u.done, u.made = w, false, nil
	defer func() { u.asks = wish{} }()
	if err := u.resume(); err != nil {
		return nil, err
	}
	if u.done {
		w.restore, w.onto, w.only = "", "", nil
	}
	return u.applyFile(w)
}

// applyFile is requeen plan -out FILE, and requeen apply FILE once that was read: what was
// cut is left as it is.
func (u *user) applyFile(w wish) (p *document.Plan, err error) {
	p, err = u.plan(w)
	if err != nil || len(p.Steps) == 0 {
		return p, err
	}
	return u.runPlan(p)
}

// runPlan is requeen apply FILE.
func (u *user) runPlan(p *document.Plan) (*document.Plan, error) {
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return p, err
	}
	if err := u.run(&run{p: p, digest: digest, approved: u.agrees(p, digest)}, raw); err != nil || len(p.FirstBackups) == 0 {
		return p, err
	}
	return p, u.firstBackups(p)
}

// agrees is the person at the prompt, who is asked where a plan destroys.
func (u *user) agrees(p *document.Plan, digest string) bool {
	if u.alone || len(document.CodesNeedingApproval(p)) == 0 {
		return false
	}
	u.s.tell("%s approves %s", u.name, p.Summary)
	u.s.approved[digest] = true
	return true
}

// scheduled is a schedule that comes due on the user's own machine.
func (u *user) scheduled(backup string) error {
	return (&user{s: u.s, name: "schedule", journals: u.journals}).backup(backup)
}

// backup is requeen backup run, as a schedule's service calls it.
func (u *user) backup(name string) error {
	u.alone, u.only = true, name
	if err := u.resume(); err != nil {
		return err
	}
	p, err := u.plan(wish{backup: true, targets: []string{plan.TargetBackup + name}})
	if err != nil || len(p.Steps) == 0 {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	return u.run(&run{p: p, digest: digest}, raw)
}

// look is what the command sees of the world. Where no manager answers it looks for as long
// as an election may take.
func (u *user) look() *state.State {
	u.s.w.Clock.Advance(time.Second)
	st := u.s.w.State()
	if first := st.ObservedAt; st.Swarm == nil {
		u.s.w.Clock.Advance(election)
		st = u.s.w.State()
		st.FirstLookedAt = first
	}
	return st
}

// election is longer than managers take to elect a leader.
const election = 130 * time.Second

func (u *user) plan(w wish) (*document.Plan, error) {
	p, err := plan.Build(plan.Input{Config: u.s.cfg, State: u.look(), Now: u.s.w.Clock.Now(), ToolVersion: "test",
		Backup: w.backup, First: w.first, Made: u.made, Restore: w.restore, Onto: w.onto, Only: w.only, Exclude: w.exclude, Targets: w.targets,
		AcceptedLosses: w.givenUp, Here: plan.Here{Refusing: apply.Refusing(u.journals, applytest.ClusterName, u.s.w.Clock.Now())}})
	if err != nil {
		u.s.fail("no plan can be made: %v", err)
		return nil, err
	}
	u.s.tell("%s plans: %s%s", u.name, p.Summary, unmetWords(p))
	return p, nil
}

func unmetWords(p *document.Plan) string {
	text := ""
	for _, m := range p.Unmet {
		text += fmt.Sprintf("; unmet %s %s: %s (%s)", m.Code, m.Goal, m.Reason, m.Remedy)
	}
	return text
}

func (u *user) request(p *document.Plan, digest string, raw []byte) apply.Request {
	// Whoever goes on with a run has asked before, where the plan asks for it.
	return apply.Request{Plan: p, Digest: digest, PlanBytes: raw, JournalRoot: u.journals, Approval: apply.Approval{Typed: true},
		ToolVersion: "test", Owner: u.name, LeaveOut: u.asks.meant().Unwanted(p), Wanted: u.asks.meant().Wanted(p), ConfigSHA256: u.s.cfg.SHA256, Only: u.only,
		NewID: func(now time.Time) string {
			u.s.users++
			return fmt.Sprintf("%s-%06x", now.Format("20060102T150405Z"), u.s.users)
		}}
}

// run carries a plan out. Where it is cut the error is errCut.
func (u *user) run(r *run, raw []byte) (err error) {
	s := u.s
	r.by, r.process, r.down = u, s.w.Process(), map[string]time.Time{}
	r.process.OnEvent = func(e ports.Event) {
		if e.Type == ports.Note {
			u.notes = append(u.notes, e.Text)
		}
		if e.Type == ports.StepStarted {
			r.step = e.Step
		}
		if e.Type == ports.StepDone && r.p.Steps[e.Step-1].Kind == document.AwaitServices && len(r.sawDown) == 0 {
			s.awaited = nil // all were back: what fails later is no part of the recovery
		}
	}
	s.working = append(s.working, r)
	s.was = s.look()
	defer func() {
		s.working = s.working[:len(s.working)-1]
		r.process.Kill()
		if v := recover(); v != nil {
			if _, ok := v.(cut); !ok {
				panic(v)
			}
			err = errCut
		}
		s.tell("%s ran %s: %v", u.name, r.p.Summary, err)
	}()
	u.ran, err = apply.Start(ctx, r.process.Ports(), u.request(r.p, r.digest, raw))
	s.reports(r, err)
	if err != nil && strings.Contains(err.Error(), "No data was changed") {
		delete(s.approved, r.digest) // whoever reads that takes the restore for ended
	}
	return err
}
