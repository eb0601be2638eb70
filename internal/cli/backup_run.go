package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/host/systemd"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

type backupRunFlags struct {
	applyFlags
	given
	name           string
	fresh, wait    time.Duration
	last, textfile string
	after          string
}

// A run waits so long before it tries again to get the lock, and twice as long each time,
// up to the longest: every try looks at all hosts.
const (
	runAgain        = 5 * time.Second
	longestRunAgain = time.Minute
)

func newBackupRunCommand(a *app) *cobra.Command {
	var f backupRunFlags
	cmd := &cobra.Command{
		Use:     "run NAME",
		Aliases: []string{"create"},
		Short:   "Make a backup now, without asking",
		Long: `Makes the backup NAME now, and deletes old ones that its keep block no longer covers. It
does not ask, and does nothing else: it never recovers a swarm, changes nodes or
destroys anything. An interrupted run is finished first, unless it needs your approval.

If another run is active, this one waits for it. With -fresh, it makes no backup if
there is already one that is recent enough.

Schedules run this command on their hosts; -on, -given, -export, -last and -after are
for them.

Exit status: 0 if the backup was made or there is a recent one; 1 if not, if the backup
is suspect, or if copying it or deleting old ones failed.`,
		Example: "  requeen backup run state\n  requeen backup run state -fresh=3h -textfile=/var/lib/node-exporter/requeen.prom",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			f.name = args[0]
			if !cmd.Flags().Changed("wait") {
				f.wait = -1
			}
			return a.backupRun(cmd.Context(), f)
		},
	}
	f.register(cmd)
	f.journalFlag(cmd)
	flags := cmd.Flags()
	durationVar(flags, &f.fresh, "fresh", 0, "make none if the newest verified backup is younger than this")
	durationVar(flags, &f.wait, "wait", 0, "wait at most this long for another run; 0 tries once (default one hour, longer if other backups need more time)")
	flags.StringVar(&f.textfile, "textfile", "", "afterwards, write metrics to `FILE`, like status -textfile")
	flags.StringVar(&f.on, "on", "", "for schedules: this machine is `NODE`")
	flags.StringVar(&f.dir, "given", "", "for schedules: read values of env() and -var, and signing keys, from `DIR`")
	flags.StringSliceVar(&f.export, "export", nil, "for schedules: put these `NAMES` from -given into the environment")
	flags.StringVar(&f.last, "last", "", "for schedules: write the result of the run to `FILE`")
	flags.StringVar(&f.after, "after", "", "for schedules: clean up after a run whose process `ENDED` (exited, killed or dumped), and make no backup")
	f.lock, f.auto, f.unattended = true, true, true
	return cmd
}

// backupRun makes the backup, and tells how that went wherever it is to be told.
func (a *app) backupRun(ctx context.Context, f backupRunFlags) error {
	began := a.now()
	if err := f.values(&f.configFlags); err != nil {
		return errors.Join(err, f.leave(began, a.now(), false))
	}
	f.configFlags.adapt = f.adapt
	s, err := a.open(&f.configFlags)
	if err != nil {
		return errors.Join(err, f.leave(began, a.now(), false))
	}
	defer s.close()
	s.scheduledOn, s.only = f.on, f.name
	if f.wait < 0 {
		f.wait = longestWait(s.cfg, f.name)
	}
	if s.cfg.Backup(f.name) == nil {
		var names []string
		for _, b := range s.cfg.Backups {
			names = append(names, b.Name)
		}
		remedy := "add a backup block to the configuration"
		if len(names) > 0 {
			remedy = "use one of " + strings.Join(names, ", ")
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup block %q", f.name),
			Detail: "requeen contacted nothing.", Remedy: remedy}
	}
	if f.after != "" {
		return s.afterRun(ctx, f)
	}
	err = s.backupRun(ctx, f, began)
	err = errors.Join(err, f.leave(began, a.now(), err == nil))
	s.leaveMetrics(ctx, f)
	return err
}

// leaveMetrics writes the textfile, where there is to be one.
func (s *session) leaveMetrics(ctx context.Context, f backupRunFlags) {
	if f.textfile != "" {
		series := func(string) bool { return true }
		if f.on != "" {
			series = seriesOf(s.cfg, f.name)
		}
		if written := s.writeMetrics(ctx, f.textfile, series); written != nil {
			s.warnOf("The metrics could not be written to "+f.textfile, written)
		}
	}
}

// longestWait is how long a run may have to wait for that of another backup block: while
// that reads its data nobody else changes anything about the cluster. It ends before the
// schedule's service does, so that somebody is told.
func longestWait(cfg *schema.Config, name string) time.Duration {
	longest := time.Duration(0)
	for _, b := range cfg.Backups {
		if b.Name != name {
			longest = max(longest, dataTime(b))
		}
	}
	return min(time.Hour+longest, 10*time.Hour)
}

// leave notes on the host how the run ended, for later looks.
func (f backupRunFlags) leave(began, ended time.Time, ok bool) error {
	if f.last == "" {
		return nil
	}
	text, err := json.Marshal(state.ScheduledRun{EndedAt: ended.UTC().Truncate(time.Second), OK: ok, Took: ended.Sub(began).Round(time.Millisecond)})
	if err != nil {
		return err
	}
	return atomicfile.Write(f.last, append(text, '\n'))
}

// backupRun finishes what was cut, and tries until the backup is made, there, or can't
// be.
func (s *session) backupRun(ctx context.Context, f backupRunFlags, began time.Time) error {
	told := ""
	for pause := runAgain; ; pause = min(2*pause, longestRunAgain) {
		err := s.tryBackup(ctx, f)
		var again *waitError
		if errors.As(err, &again) && s.app.now().Sub(began) < f.wait {
			if text := again.Error(); text != told {
				told = text
				fmt.Fprintf(s.app.err, "Waiting, and trying again: %s\n", text)
			}
			if err = s.rest(ctx, pause); err == nil {
				continue
			}
		}
		if err != nil && s.untold(f.name, err) {
			s.failureHook(f.name, began, err)
		}
		return err
	}
}

// rest waits until it is time for the next try, or somebody interrupts that.
func (s *session) rest(ctx context.Context, pause time.Duration) error {
	if err := s.mayBegin(); err != nil {
		return err
	}
	ctx, stop := untilInterrupted(ctx)
	defer stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(pause):
		return nil
	}
}

// untold tells whether the hook is still to hear that a backup was not made. Whoever
// interrupts a run knows that himself. Nobody does of a schedule's run, which systemd ends
// when its time is over, or its host goes down.
func (s *session) untold(name string, err error) bool {
	knows := (errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled)) && s.scheduledOn == ""
	return !knows && !s.hooked[name] && !s.hasMade(name)
}

// waitError is a reason that passes by itself.
type waitError struct{ error }

func (e waitError) Unwrap() error { return e.error }

// tryBackup makes the backup unless it need not be made.
func (s *session) tryBackup(ctx context.Context, f backupRunFlags) error {
	if err := s.resume(ctx, f.applyFlags); err != nil {
		return waits(err)
	}
	s.hooked, s.made = nil, nil // what was made and told is the cut run's
	w := wish{targets: []string{plan.TargetBackup + f.name}, backup: true}
	p, err := s.toRun(ctx, w, false)
	if err == nil {
		err = s.leftBehind(f.name)
	}
	if err != nil {
		return err
	}
	if age, is := s.newestAge(p, f.name); is && age < f.fresh {
		w.backup = false
		if p, err = s.toRun(ctx, w, false); err != nil {
			return err
		}
		if !makes(p, f.name) { // else it is due for data that the newest one does not hold
			fmt.Fprintf(s.app.out, "No backup made: the newest verified %q backup is only %s old (limit %s).\n", f.name, age.Round(time.Second), f.fresh)
		}
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if err := s.printPlan(p, digest, false); err != nil {
		return err
	}
	if err := backupOnly(p); err != nil {
		return err
	}
	if len(p.Steps) > 0 {
		if err := s.runPlan(ctx, f.applyFlags, p, digest, raw, false); err != nil {
			return waits(err)
		}
		for i := range s.made {
			if err := suspect(&s.made[i]); err != nil && s.made[i].Backup == f.name {
				return err
			}
		}
	}
	return s.othersStart(notMade(p, f.name, w.backup), upFor())
}

// leftBehind refuses the run of a schedule whose machine is no node of the swarm any more, since another
// one has taken its place. The backup would be made by the configuration of its time, out of the data that
// were left on it, and keep would remove others by the old rules.
func (s *session) leftBehind(backup string) error {
	if s.scheduledOn == "" || s.seen == nil {
		return nil
	}
	c := cluster.Join(s.cfg, s.seen)
	n := c.Node(s.scheduledOn)
	if n == nil || n.Entry != nil || len(n.Rivals) > 0 || !c.Usable() || n.Host.SwarmDir.Presence == state.Unknown || n.Nameless() ||
		len(c.Index.ByPlace[cluster.Canonical(n.Declared.Address)]) > 0 { // it has lost its state, and is listed still
		return nil
	}
	name := systemd.ScheduleName(s.cfg.Cluster.Name, backup)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleStray, Node: s.scheduledOn, Summary: "This machine is no longer in the swarm, but still has a schedule",
		Detail: fmt.Sprintf("The schedule was installed when this machine was %s (%s). It only knows the configuration of that time, so it makes no backup.", s.scheduledOn, n.Declared.Address),
		Remedy: fmt.Sprintf("If this machine should be a node, run requeen apply where the configuration is. If not, remove the schedule. Here, as root: systemctl disable --now requeen-schedule-%[1]s.timer && rm -r /etc/systemd/system/requeen-schedule-%[1]s.* /var/lib/requeen/schedules/%[1]s", name)}
}

// startsUp is for how long after its boot a schedule's host expects other managers.
const startsUp = 30 * time.Minute

// othersStart lets a schedule's run wait for a leader where its host has just been started. A power
// cut ends all managers, each takes its own time to be back, and services that the cut run had
// brought to rest wait for a quorum.
func (s *session) othersStart(err error, up time.Duration) error {
	if err == nil || s.scheduledOn == "" || up >= startsUp || s.seen == nil || s.seen.Swarm != nil {
		return err
	}
	return &waitError{err}
}

// upFor is for how long this machine has been up; one that does not tell was not started just now.
func upFor() time.Duration {
	text, _ := os.ReadFile("/proc/uptime")
	var seconds float64
	if _, err := fmt.Sscan(string(text), &seconds); err != nil {
		return startsUp
	}
	return time.Duration(seconds * float64(time.Second))
}

// notMade is why a plan that was carried out made no backup, nil where it did, or was not
// to. What else the plan does not reach is another's to tell.
func notMade(p *plan.Plan, name string, asked bool) error {
	for _, u := range p.Unmet {
		if !u.OfBackup(name) {
			continue
		}
		err := diag.Diagnostic{Severity: diag.Error, Code: u.Code, Node: u.Node, Summary: "Not reached: " + u.Goal, Detail: u.Reason, Remedy: u.Remedy}
		if u.Code == diag.RunInProgress {
			return &waitError{err}
		}
		return err
	}
	if !asked || makes(p, name) {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The backup " + name + " was not made", Detail: p.Condition.Reason + " " + p.Summary + ".", Remedy: "to see what to do: requeen plan"}
}

// makes tells whether a plan makes a backup of a block.
func makes(p *plan.Plan, name string) bool {
	return slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Verify && s.Backup == name })
}

// waits marks an error that another run is the reason of, where nothing was begun.
func waits(err error) error {
	var held *apply.HeldError
	var busy *apply.BusyError
	var stale *apply.StaleError
	if errors.As(err, &held) || errors.As(err, &busy) || errors.As(err, &stale) && !stale.Begun {
		return &waitError{err}
	}
	return err
}

// newestAge is how old the newest backup of a block is that counts.
func (s *session) newestAge(p *plan.Plan, name string) (time.Duration, bool) {
	for _, b := range p.Fingerprint.NewestBackups {
		if b.Backup == name && b.ID != "" {
			return s.app.now().Sub(b.TakenAt), true
		}
	}
	return 0, false
}

// backupOnly refuses a plan that does more than a backup: no partial plan does.
func backupOnly(p *plan.Plan) error {
	for _, s := range p.Steps {
		if p.Recovery != nil || !s.MayRunUnreviewed() {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("A schedule must not run the step %s %s", s.Kind, s.Where()),
				Detail: "It needs a review. Nothing was changed.", Remedy: "review it: requeen plan"}
		}
	}
	return nil
}
