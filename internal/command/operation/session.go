package operation

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Options are what all operations of a session share.
type Options struct {
	terminal.Terminal
	Dependencies
	Version string // of this program
	Chdir   string // the value of -chdir, for the commands that messages suggest
	// Arguments are those of a command that takes -as-of and was typed without it, until it was suggested.
	Arguments []string

	Inputs      []schema.Input // -var and -var-file, in their order
	State       string         // a file with an observation, which stands in for hosts and repositories
	Repository  string         // the one repository to work on; "" for all
	AsOf        string         // the time or the snapshot at which repositories are read; see readAsOf
	Journal     string         // the directory of journals; "" for the default
	Timeout     time.Duration  // for every host; 0 leaves it as declared
	LockTimeout time.Duration  // how long another run is waited for
	NoLock      bool
	AutoApprove bool // nobody is asked; it approves no destructive step
	JSON        bool

	// Extend returns the extensions of a session, or of one of its sides.
	Extend func(*Session) Extensions
}

// Session is the work of one command on the cluster in the working directory. Each operation reads the
// configuration and connects to the hosts when it needs them, and all observations and steps share those
// connections until Close.
type Session struct {
	Options

	extended   Extensions
	extendOnce sync.Once

	cfg     *schema.Config
	pool    host.Machines // nil where recorded stands for every look
	journal string
	// recorded is what a file says was there; no host, engine or repository is
	// reached then, and no command run.
	recorded *state.State
	finished []string // see Request.made
	restored bool     // an interrupted run was the restore that is asked for, and is finished
	only     string   // the backup block that this command makes a backup of, "" for none
	// scheduledOn is the node whose schedule this run is, "" where it is none.
	scheduledOn string
	upkeep      repository.Upkeep // see limitUpkeep

	asOfCommand string // the command that SuggestAsOf has printed

	firstLook time.Time // when no leader was seen for the first time
	openings  map[backupAt]*state.Opening
	specs     map[backupAt][]state.Spec // what the backups that were opened hold
	world     *effects.World            // with the backups that were opened to compare them; nil before
	// registries are their answers so far: each question counts against a limit of pulls.
	registries map[string]state.RegistryAnswer

	// roots are where the engines said that their data is, by the nodes' names: one that a
	// step has stopped says nothing.
	roots map[string]string

	made []state.Backup // by the last plan that was run
	seen *state.State   // by the last look
	slow sync.Map       // the names of the hosts that are said to be slow
	deaf sync.Map       // and of those whose engines were waited for in vain

	leftOut map[string][]apply.LeftOut // of made
	// inventoried is the last observation with the applications' data. It is nil once a run has changed more than backups.
	inventoried *state.State
	// seenTasks are the services' containers in the command's observations so far, by node.
	seenTasks map[string][]state.LocalContainer
	// savedDigest is that of the plan file which the command applies, or "".
	savedDigest   string
	resumedDigest string // of the interrupted run that the command continues
	// closed is an interrupted run that no longer fitted the cluster. Its approval may cover the command's next plan.
	closed *InterruptedRun
	// isUnconfirmed reports that the run of that plan has ended before its first step.
	isUnconfirmed bool

	manifests repository.Manifests
	censuses  censuses
	checkers  checkerCache
	storages  storageTrouble

	triedLogins bool // see tryNewHosts
	loginLacks  []plan.LoginLack
	cannotStore map[string]string

	rollback *plan.Rollback // the last one that was run, see showUndo
	tasks    []plan.Hazard  // see ShowEnding

	applying    *plan.Plan       // the last plan that apply has taken up, see conclude
	promises    promises         // see promised
	ownTroubles []health.Finding // see showOwnTroubles
	result      applyResult

	parent       *Session   // of a side
	hostnameLock sync.Mutex // see noteHostname

	isSide     bool           // it sees one view of a move, whatever becomes of that
	beforeMove *schema.Config // as it was loaded, where cfg has followed a move

	// drilled is set where pool enters a sandbox. It is the only backup that the session sees.
	drilled *state.Backup

	hasRecovered bool // an interrupted recovery was finished
	hasContinued bool // an interrupted run was finished
	interrupted  bool // while a plan was run, see MayBegin
}

// Load reads the configuration, unless that is done, and shows its warnings. environ adds to the environment.
func (s *Session) Load(environ ...string) error {
	if s.cfg != nil {
		return nil
	}
	cfg, ds := schema.Load(".", schema.Options{Inputs: s.Inputs, Environ: append(s.Environ(), environ...)})
	if ds.HasErrors() {
		return ds
	}
	for i := range cfg.Repositories {
		if r := &cfg.Repositories[i]; s.IdentityFile != "" && !r.Plaintext {
			r.Identity, r.IsIdentityUnset = s.IdentityFile, false
		}
	}
	if err := s.patient(cfg); err != nil {
		return err
	}
	if err := s.ResolveAsOf(cfg.Repositories); err != nil {
		return err
	}
	s.Screen(s.Err).Diagnostics(append(ds, s.extensions().Listener.ConfigWarnings(cfg)...))
	s.cfg, s.journal = cfg, s.JournalRoot()
	return nil
}

// Open loads the configuration and prepares the connections to its hosts, unless that is done. With the option
// State it reads that file and makes no pool, so that no host can be reached and no command run.
func (s *Session) Open() (err error) {
	if err := s.Load(); err != nil || s.pool != nil {
		return err
	}
	if s.State != "" {
		return s.readRecorded()
	}
	s.pool, err = s.Connect(observe.Targets(s.cfg.DuringMove()))
	return err
}

// Close ends the connections to the hosts.
func (s *Session) Close() {
	if s.pool != nil {
		s.pool.Close()
	}
}

// patient gives every host the time of the option Timeout.
func (s *Session) patient(cfg *schema.Config) error {
	if s.Timeout == 0 {
		return nil
	}
	if !schema.FitsTimeout(s.Timeout) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-timeout is out of range",
			Detail: fmt.Sprintf("It must be between 5 seconds and one hour, not %s.", s.Timeout), Remedy: "For example: -timeout=5m"}
	}
	for i := range cfg.Nodes {
		cfg.Nodes[i].Connection.Timeout = s.Timeout
	}
	return nil
}

// JournalRoot is where journals are kept.
func (s *Session) JournalRoot() string {
	if dir := cmp.Or(s.journal, s.Journal); dir != "" {
		return dir
	}
	if dir := s.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "requeen")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		home = "/root"
	}
	return filepath.Join(home, ".local", "state", "requeen")
}

// UnlockKey returns the configured unlock key, or nil if it is not known here.
func UnlockKey(cfg *schema.Config) []byte {
	if !cfg.Cluster.UnlockKey.Known() {
		return nil
	}
	return []byte(cfg.Cluster.UnlockKey.Reveal())
}

// Warn shows a warning that changes nothing of what was done.
func (s *Options) Warn(summary string, err error) {
	terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Summary: summary, Detail: err.Error() + ". The backup itself is fine.",
		Remedy: "Fix what the message names."}})
}

// Printf writes for people.
func (s *Options) Printf(format string, args ...any) {
	if !s.JSON {
		fmt.Fprintf(s.Out, format, args...)
	}
}

// Sayf is Printf for sentences, which it wraps.
func (s *Options) Sayf(format string, args ...any) {
	if !s.JSON {
		s.Screen(s.Out).Prose(fmt.Sprintf(format, args...))
	}
}

// Unload has the next operation read the configuration and connect again.
func (s *Session) Unload() {
	s.Close()
	s.cfg, s.pool = nil, nil
}

// Config returns the configuration, or nil before Load.
func (s *Session) Config() *schema.Config { return s.cfg }

// Host returns the connection to a node, after Open.
func (s *Session) Host(node string) (host.Machine, bool) { return s.pool.Machine(node) }

// Seen returns the last observation, or nil.
func (s *Session) Seen() *state.State { return s.seen }
