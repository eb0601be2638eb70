package cli

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// configFlags are the flags of every command that reads the configuration.
type configFlags struct {
	inputs  []schema.Input
	journal string
	timeout time.Duration // of the commands with timeoutFlag: for every host; 0 = as declared
	lock    bool          // of the commands with lockFlag: false takes no lock
	// lockTimeout is how long another run is waited for; of the commands with lockTimeoutFlag.
	lockTimeout time.Duration
	// questions is false where nobody is to be asked; of the commands with
	// questionsFlag.
	questions bool
	environ   []string                   // beside the program's own, and before it
	adapt     func(*schema.Config) error // what was read to this machine; nil for none
}

func (f *configFlags) register(cmd *cobra.Command) {
	cmd.Flags().Var(&inputFlag{inputs: &f.inputs}, "var", "set a variable, as `NAME=VALUE`; may be repeated")
	cmd.Flags().Var(&inputFlag{inputs: &f.inputs, file: true}, "var-file", "read variables from `FILE`; may be repeated")
}

// timeoutFlag is for the commands that look at hosts.
func (f *configFlags) timeoutFlag(cmd *cobra.Command) {
	durationVar(cmd.Flags(), &f.timeout, "timeout", 0, "wait up to `DURATION` for slow hosts (default connection { timeout }, or 2m)")
}

// patient gives every host the time that the flag says.
func (f *configFlags) patient(cfg *schema.Config) error {
	if f.timeout == 0 {
		return nil
	}
	if !schema.FitsTimeout(f.timeout) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-timeout is out of range",
			Detail: fmt.Sprintf("It must be between 5 seconds and one hour, not %s.", f.timeout), Remedy: "For example: -timeout=5m"}
	}
	for i := range cfg.Nodes {
		cfg.Nodes[i].Connection.Timeout = f.timeout
	}
	return nil
}

// journalFlag is for the commands that run a plan or look for a cut run.
func (f *configFlags) journalFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.journal, "journal", "", "keep journals in `DIR` (default $XDG_STATE_HOME/requeen, or ~/.local/state/requeen)")
}

// lockFlag is for the commands that plan for the repositories' locks or take them.
func (f *configFlags) lockFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.lock, "lock", true, "use the locks of the cluster and its repositories; -lock=false for a recovery without a repository")
}

// lockFits refuses a backup without the lock.
func (f *configFlags) lockFits(w wish) error {
	if f.lock || !w.backup {
		return nil
	}
	row, _ := diag.Lookup(diag.LockNeeded)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.LockNeeded, Summary: "-backup and -lock=false can't be used together",
		Detail: row.Meaning, Remedy: "remove one of them"}
}

// journalRoot is where journals are kept.
func (f *configFlags) journalRoot() string {
	if f.journal != "" {
		return f.journal
	}
	if dir := os.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "requeen")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		home = "/root"
	}
	return filepath.Join(home, ".local", "state", "requeen")
}

// session is one look at one cluster: its configuration and the connections to
// its hosts, which every later look and every step shares.
type session struct {
	app     *app
	cfg     *schema.Config
	pool    *host.Pool // nil where recorded stands for every look
	journal string
	// recorded is what a file says was there; no host, engine or repository is
	// reached then, and no command run.
	recorded *recorded
	noLock   bool     // what is planned takes no lock
	finished []string // see wish.made
	restored bool     // an interrupted run was the restore that is asked for, and is finished
	inputs   []schema.Input
	hooked   map[string]bool // backups whose on_failure was run
	only     string          // the backup block that this command makes a backup of, "" for none
	// scheduledOn is the node whose schedule this run is, "" where it is none.
	scheduledOn string

	firstLook time.Time // when no leader was seen for the first time
	openings  map[backupAt]*state.Opening
	specs     map[backupAt][]state.Spec // what the backups that were opened hold
	world     *effects.World            // with the backups that were opened to compare them; nil before

	// roots are where the engines said that their data is, by the nodes' names: one that a
	// step has stopped says nothing.
	roots map[string]string

	made []state.Backup // by the last plan that was run
	seen *state.State   // by the last look
	slow sync.Map       // the names of the hosts that are said to be slow
	deaf sync.Map       // and of those whose engines were waited for in vain

	interrupted bool // while a plan was run, see mayBegin
}

// load reads the configuration and says what is wrong with it.
func (a *app) load(f *configFlags) (*schema.Config, error) {
	cfg, ds := schema.Load(".", schema.Options{Inputs: f.inputs, Environ: append(os.Environ(), f.environ...)})
	if ds.HasErrors() {
		return nil, ds
	}
	if f.adapt != nil {
		if err := f.adapt(cfg); err != nil {
			return nil, err
		}
	}
	if err := f.patient(cfg); err != nil {
		return nil, err
	}
	a.screen(a.err).Diagnostics(ds)
	return cfg, nil
}

// open reads the configuration and makes ready to connect.
func (a *app) open(f *configFlags) (*session, error) {
	cfg, err := a.load(f)
	if err != nil {
		return nil, err
	}
	return a.connect(cfg, f)
}

// connect makes ready to connect to the hosts of a configuration.
func (a *app) connect(cfg *schema.Config, f *configFlags) (*session, error) {
	pool, err := host.NewPool(observe.Targets(cfg), host.Options{
		SSHConfig: os.Getenv("RQ_SSH_CONFIG"),
		Helper:    os.Getenv("RQ_HELPER"),
		Zstd:      archive.Unzstd,
	})
	if err != nil {
		return nil, err
	}
	return &session{app: a, cfg: cfg, pool: pool, journal: f.journalRoot(), inputs: f.inputs}, nil
}

func (s *session) close() {
	if s.pool != nil {
		s.pool.Close()
	}
}

// Observe looks at the hosts, the swarm and the repositories.
func (s *session) Observe(ctx context.Context) (*state.State, error) {
	return s.look(ctx, observe.Options{})
}

// observeHolders is Observe, and asks the engines for the containers with which
// recoveries hold volumes.
func (s *session) observeHolders(ctx context.Context) (*state.State, error) {
	return s.look(ctx, observe.Options{VolumeHolders: true})
}

// look is Observe with options that say what else is looked at.
func (s *session) look(ctx context.Context, o observe.Options) (*state.State, error) {
	o.Now, o.SeenRepositories, o.DataRoots, o.Slow, o.Deaf = s.app.now, seenRepositories(s.journal), maps.Clone(s.roots), s.waitsFor, &s.deaf
	st, err := observe.Read(ctx, s.cfg, s.pool, o)
	switch {
	case st == nil || st.Swarm != nil:
		s.firstLook = time.Time{}
	case st.Stall != nil && (s.seen == nil || s.seen.Stall == nil): // to read large logs takes a while
		s.firstLook = s.app.now().Add(-lookedBefore)
	case s.firstLook.IsZero():
		s.firstLook = st.ObservedAt.Add(-lookedBefore)
	}
	if st != nil {
		s.seen, st.FirstLookedAt = st, s.firstLook
		for _, h := range st.Hosts {
			if h.Engine.DataRoot != "" {
				if s.roots == nil {
					s.roots = map[string]string{}
				}
				s.roots[h.Name] = h.Engine.DataRoot
			}
		}
		s.compareValues(st)
	}
	return st, err
}

// waitsFor says once of each host that answers slowly that it is waited for.
func (s *session) waitsFor(node string, patience time.Duration) {
	if _, told := s.slow.LoadOrStore(node, true); !told {
		fmt.Fprintf(s.app.err, "%s answers slowly. requeen waits up to %s without progress (connection { timeout }).\n", node, schema.FormatDuration(patience))
	}
}

// lookedBefore is for how long this cluster has been looked at when the program
// begins; only the end-to-end tests set it.
var lookedBefore time.Duration

// lookAgain is how long plan waits between two looks at a swarm whose loss can't
// be judged yet.
const lookAgain = 5 * time.Second

// planSizeTime is how long hosts may take to measure new sources for a plan.
const planSizeTime = 100 * time.Millisecond

// decided is the plan of what is there, or of what a file says was there.
func (s *session) decided(ctx context.Context, w wish, quiet bool) (*plan.Plan, error) {
	if s.recorded != nil {
		return s.planOfFile(w)
	}
	p, _, err := s.settled(ctx, w, observe.Options{Containers: w.restore != "", Storage: len(s.cfg.Backups) > 0 || w.restore != "", SizeTime: planSizeTime}, quiet)
	return p, err
}

// toRun is the plan that a command is about to run. Whoever interrupts the look, the wait for an
// election or the opening of a backup gets none: nothing is begun after that.
func (s *session) toRun(ctx context.Context, w wish, quiet bool) (*plan.Plan, error) {
	if err := s.mayBegin(); err != nil {
		return nil, err
	}
	ctx, stop := untilInterrupted(ctx)
	defer stop()
	p, err := s.decided(ctx, w, quiet)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// settled builds plans until whether the quorum is lost can be told: it tells how
// long that is, and ends earlier when a leader is seen or the disks make it certain.
// The state is that of the last look, also where no plan could be made of it.
func (s *session) settled(ctx context.Context, w wish, o observe.Options, quiet bool) (*plan.Plan, *state.State, error) {
	for told := false; ; {
		p, st, err := s.build(ctx, w, o, quiet)
		if err != nil || p.UndecidedUntil.IsZero() || !s.app.now().Before(p.UndecidedUntil) {
			return p, st, err
		}
		if !told && !quiet {
			told = true
			for _, u := range p.Unmet {
				if u.Code == diag.Undecided {
					fmt.Fprintf(s.app.err, "%s\nChecking again every %s until %s …\n", u.Reason, lookAgain, p.UndecidedUntil.Local().Format("15:04:05"))
				}
			}
		}
		select {
		case <-ctx.Done():
			return p, st, nil
		case <-time.After(min(lookAgain, time.Until(p.UndecidedUntil)+time.Second)):
		}
	}
}

// build makes a plan of what is there now. A backup that the plan would restore is
// opened first, and the plan is made again with what came of that.
func (s *session) build(ctx context.Context, w wish, o observe.Options, quiet bool) (*plan.Plan, *state.State, error) {
	o.TryLocks = !s.noLock
	st, err := s.look(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	s.openedInto(st)
	for {
		p, err := s.planned(st, s.app.now(), w)
		if err == nil && s.comparesParts(ctx, p, st, w, quiet) {
			continue
		}
		if err != nil || !s.opens(ctx, p, st, quiet) {
			return p, st, err
		}
	}
}

// planned is the plan of a state. It is the same for the same state and time,
// whether the state was just looked at or comes from a file.
func (s *session) planned(st *state.State, now time.Time, w wish) (*plan.Plan, error) {
	return plan.Build(plan.Input{
		Config: s.cfg, State: st, Now: now.UTC(), ToolVersion: version, Backup: w.backup, Made: w.made, Restore: w.restore, Onto: w.onto, Only: w.only, Exclude: w.exclude,
		Targets: w.targets, HelperSystems: helperSystems(), NoLock: s.noLock, Prune: w.prune, First: w.first, Here: s.hereAnd(st, now),
	})
}

// helperSystems are the systems for which a helper is at hand: this program's
// own, or, where RQ_HELPER names another binary, any.
func helperSystems() []string {
	if os.Getenv("RQ_HELPER") != "" {
		return nil
	}
	return []string{runtime.GOOS + "/" + runtime.GOARCH}
}

// interruptible gives a context that ends with the first interrupt, for
// commands that change nothing.
func interruptible(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return untilInterrupted(cmd.Context())
}

func untilInterrupted(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
}

// finishOrGiveUp is what to do about a run that was cut.
const finishOrGiveUp = "Type requeen apply to finish it or clean it up, or requeen abandon to give it up."

// warnUnfinished says that an earlier run was cut.
func (s *session) warnUnfinished() error {
	runs, err := s.cutRuns()
	if err != nil {
		return err
	}
	for _, u := range runs {
		code, _ := diag.Lookup(diag.UnfinishedRun)
		switch {
		case !u.replaced():
			code.Remedy = finishOrGiveUp
		case u.plan.KeepsSwarm(u.Intended):
			code.Remedy = "requeen apply may first restore the backup, whatever this plan says. To keep the swarm instead, as long as it has its quorum: requeen abandon"
		}
		screenOf(s.app.err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.UnfinishedRun,
			Summary: code.Title, Detail: "its plan is " + u.Digest + ", its journal is in " + u.Dir + ".", Remedy: code.Remedy}})
	}
	return nil
}
