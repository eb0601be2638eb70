package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// hookTime is how long a hook may take.
var hookTime = time.Minute

// hookEvent is what a hook gets on standard input. It holds no secret.
type hookEvent struct {
	FormatVersion int       `json:"format_version"`
	Event         string    `json:"event"` // backup.succeeded or backup.failed
	Cluster       string    `json:"cluster"`
	Backup        string    `json:"backup"` // the block's label
	Repository    string    `json:"repository"`
	ID            string    `json:"id,omitempty"`   // of the backup that was made
	Node          string    `json:"node,omitempty"` // that it is of
	TakenAt       time.Time `json:"taken_at,omitzero"`
	StartedAt     time.Time `json:"started_at"`
	EndedAt       time.Time `json:"ended_at"`
	Seconds       float64   `json:"duration_seconds"`
	Bytes         int64     `json:"bytes,omitempty"`    // as stored
	Verified      string    `json:"verified,omitempty"` // the level
	// Drill is what came of booting it before it was stored, nil where no drill was due.
	Drill *state.Drill `json:"drill,omitempty"`
	// Missing is the declared data that the backup was made without.
	Missing []ports.LeftOut `json:"missing,omitempty"`
	Code    string          `json:"code,omitempty"` // an RQ code
	Error   string          `json:"error,omitempty"`
	Remedy  string          `json:"remedy,omitempty"`

	// The rest is for messages.
	where   string         // the node on which it failed
	drilled string         // the backup that failed a drill by hand
	others  []state.Backup // in its repository
}

const (
	eventSucceeded = "backup.succeeded"
	eventFailed    = "backup.failed"
)

// AfterRun tells the hooks of a plan's backups how its run ended. An interrupt is nobody's
// failure, and neither is a refusal. A run that met another made none.
func (s *Notifier) AfterRun(run execution.Run) {
	p, result, began, err := run.Plan, run.Result, run.Began, run.Err
	s.wereAllManagersUpAtPlan = p.Condition.Name == cluster.Healthy
	told, lacks := map[string]bool{}, uncopied(p, result, err)
	for i := range result.Backups {
		if b := &result.Backups[i]; b.Kind == state.KindRegular && !told[b.Backup] && !lacks[b.Backup] && b.TakenAt.After(began.Add(-time.Hour)) {
			told[b.Backup] = true
			if doubt := cmp.Or(assessment.ErrorIfBackupSuspect(b), afterFailed(err), planning.CheckBackupPlanned(p, b.Backup, false)); doubt != nil {
				s.FailureHook(b.Backup, began, doubt, result.LeftOut[b.ID]...)
				continue
			}
			s.successHook(b, result.LeftOut[b.ID], began, run.Known.Latest)
		}
	}
	if err == nil || errors.Is(err, apply.ErrInterrupted) || locking.IsRetryable(err) || WasRefused(run) {
		return
	}
	for _, step := range p.Steps {
		if (step.Kind == document.Verify || step.Kind == document.CopyBackup) && !step.OfRecovery() && !step.Quick && !told[step.Backup] {
			told[step.Backup] = true
			s.FailureHook(step.Backup, began, err)
		}
	}
}

// WasRefused reports whether a run has ended before its first step, for a cause that says nothing about its backups. A
// plan that only makes backups has failed to do so if, for example, its repository can't be locked.
func WasRefused(run execution.Run) bool {
	if run.Err == nil || run.HasBegunStep || len(run.Backups) > 0 {
		return false
	}
	hasOtherWork := planning.CheckNoStepNeedsReview(run.Plan) != nil
	return hasOtherWork || errors.As(run.Err, new(*apply.NotApprovedError)) ||
		errors.As(run.Err, new(*apply.StaleError)) || errors.As(run.Err, new(*apply.LockNeededError))
}

// AfterPlan tells the hooks of the backups that are due and that an applied plan does not make.
// One that another run keeps back has not failed, nor has one that comes after a recovery.
func (s *Notifier) AfterPlan(p *document.Plan, began time.Time, err error) {
	if errors.Is(err, apply.ErrInterrupted) || locking.IsRetryable(err) || err == nil && p.Recovery != nil {
		return
	}
	for _, b := range s.Config().Backups {
		if why := planning.CheckBackupPlanned(p, b.Name, false); why != nil && !locking.IsRetryable(why) && !s.failureHookRanByBlock[b.Name] {
			s.FailureHook(b.Name, began, why)
		}
	}
}

// uncopied are the backups that a run which ended so did not bring into each of their
// repositories: they do not count yet, whatever the first of these holds.
func uncopied(p *document.Plan, result apply.Result, err error) map[string]bool {
	lacks := map[string]bool{}
	for _, backup := range result.Unmade {
		lacks[backup] = true
	}
	if err == nil || len(lacks) > 0 {
		return lacks
	}
	ended := 0 // before any step
	var at *apply.RunError
	if errors.As(err, &at) {
		ended = at.Step
	}
	for _, step := range p.Steps {
		if step.Kind == document.CopyBackup && step.ID >= ended {
			lacks[step.Backup] = true
		}
	}
	return lacks
}

func (s *Notifier) successHook(b *state.Backup, left []ports.LeftOut, began time.Time, seen *state.State) {
	block := s.Config().Backup(b.Backup)
	if block == nil {
		return
	}
	e := s.hookEvent(eventSucceeded, b.Backup, began)
	e.ID, e.Node, e.TakenAt, e.Verified, e.Missing = b.ID, b.Node, b.TakenAt, b.Verified, s.lacks(block, b, left, seen)
	e.Bytes = b.Added()
	if b.Checked != nil && b.Checked.Drill != nil {
		d := b.Checked.Drill.Public()
		e.Drill = &d
	}
	s.keepLatestEventOfBlock(e)
	s.runHook("on_success", block.OnSuccess, e)
}

func (s *Notifier) FailureHook(backup string, began time.Time, err error, missing ...ports.LeftOut) {
	block := s.Config().Backup(backup)
	if block == nil {
		return
	}
	if s.failureHookRanByBlock == nil {
		s.failureHookRanByBlock = map[string]bool{}
	}
	s.failureHookRanByBlock[backup] = true
	e := s.failureEvent(backup, began, err)
	e.Missing = missing
	s.keepLatestEventOfBlock(e)
	s.runHook("on_failure", block.OnFailure, e)
}

func (s *Notifier) failureEvent(backup string, began time.Time, err error) hookEvent {
	e := s.hookEvent(eventFailed, backup, began)
	if ds := terminal.ErrorDiagnostics(err); len(ds) > 0 {
		e.Code, e.Remedy, e.where = ds[0].Code, ds[0].Remedy, ds[0].Node
		e.Error = strings.TrimSpace(ds[0].Summary + ". " + ds[0].Detail)
	}
	return e
}

func (s *Notifier) hookEvent(event, backup string, began time.Time) hookEvent {
	ended := s.Now()
	return hookEvent{FormatVersion: 1, Event: event, Cluster: s.Config().Cluster.Name, Backup: backup, Repository: s.Config().Backup(backup).Repository,
		StartedAt: began.UTC().Truncate(time.Second), EndedAt: ended.UTC().Truncate(time.Second), Seconds: ended.Sub(began).Round(time.Millisecond).Seconds()}
}

// runHook runs a command. That it fails is a warning: the backup is what it is.
func (s *Notifier) runHook(name string, command []string, e hookEvent) {
	if len(command) == 0 {
		return
	}
	text, err := json.Marshal(e)
	if err != nil {
		s.Warn(fmt.Sprintf("The %s hook of backup %q was not run", name, e.Backup), err)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), hookTime)
	defer cancel()
	defer process.SetOOMScore(os.Getpid(), process.OOMScoreNormal)() // a hook may send the alarm, or start an application
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin = bytes.NewReader(append(text, '\n'))
	cmd.Stdout, cmd.Stderr = s.Err, s.Err
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err = cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("it did not finish within %s and was killed", hookTime)
	}
	if err != nil {
		s.Warn(fmt.Sprintf("The %s hook of backup %q failed", name, e.Backup), err)
	}
}

// lacks is the declared data that a backup was made without: what could not be read, and
// all of it in the backup that a recovery ends with.
func (s *Notifier) lacks(block *schema.Backup, b *state.Backup, left []ports.LeftOut, seen *state.State) []ports.LeftOut {
	for _, d := range block.Data {
		if b.Source(d.ID()) != nil {
			continue
		}
		out := ports.LeftOut{Source: d.ID(), Node: d.Node, Reason: "the backup at the end of a recovery contains only the swarm; the next backup reads the data"}
		if seen != nil {
			if last := plan.NewestWith(seen, *b, d.ID()); last != nil {
				out.LastBackup, out.LastAt = last.ID, last.TakenAt
			}
		}
		left = append(left, out)
	}
	return left
}

// afterFailed is the error of a run that made its backup and then says that a command which
// runs after the data failed, that a service is not up again, or that a found source is missing; nil of any other.
func afterFailed(err error) error {
	var at *apply.RunError
	if errors.As(err, &at) && (at.Diag.Code == diag.CommandAfterFailed || at.Diag.Code == diag.SourcesFailed) {
		return err
	}
	return nil
}

// IsUnreported tells whether the hook is still to hear that a backup was not made. Whoever
// interrupts a run knows that himself. Nobody does of a schedule's run, which systemd ends
// when its time is over, or its host goes down.
func (s *Notifier) IsUnreported(name string, err error, made assessment.NewBackups) bool {
	return !s.isOwnInterrupt(err) && !s.failureHookRanByBlock[name] && !made.HasRegularBackupOfBlock(name)
}

// isOwnInterrupt reports whether a run by hand ended because it was interrupted.
func (s *Notifier) isOwnInterrupt(err error) bool {
	return (errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled)) && s.ScheduleNodeName == ""
}
