// Package workspace holds what lasts for a whole command: its options, the configuration, the connections to the hosts,
// access to the repositories and journals, and the caches of what was read from them. It makes no decisions, and keeps
// no result of a stage.
package workspace

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// Workspace gives a command access to the cluster in the working directory. It loads the configuration and connects to
// the hosts on demand, and all stages share those connections until Close.
type Workspace struct {
	Options

	// BackupBlock is the only backup block that the command backs up. It is set for backup run.
	BackupBlock string
	// ScheduledOn is the node whose schedule has started the command, or "".
	ScheduledOn string
	// Upkeep limits the read-back and the pruning of a schedule that runs several times a day.
	Upkeep repository.DailyTaskDir
	// Manifests caches the manifests that were read from the repositories.
	Manifests repository.ManifestCache

	config           *schema.Config
	configBeforeMove *schema.Config // nil unless UseConfigAfterMove has replaced config
	isDerived        bool

	pool     host.Machines // nil before Open, and if recorded is set
	recorded *state.State
	drilled  *state.Backup

	view        *RepositoryView
	asOfCommand string // the command that SuggestAsOf has printed
}

// New returns a workspace that has not loaded its configuration yet.
func New(options Options) *Workspace {
	return &Workspace{Options: options, view: newRepositoryView()}
}

// WithConfig returns a workspace for another configuration of the same hosts, such as the source or the target of a
// move. It borrows the connections, so it must not be closed. It has its own copy of the options, and its own caches.
func (w *Workspace) WithConfig(cfg *schema.Config) *Workspace {
	derived := New(w.Options)
	derived.config, derived.pool, derived.Upkeep = cfg, w.pool, w.Upkeep
	derived.isDerived = true
	derived.Arguments = nil // only the command's own workspace suggests -as-of
	return derived
}

// InSandbox returns a silent workspace for a drill. It reaches only the hosts of pool, and sees only one backup.
func (w *Workspace) InSandbox(cfg *schema.Config, pool host.Machines, b *state.Backup) *Workspace {
	sandbox := w.WithConfig(cfg)
	sandbox.pool, sandbox.drilled = pool, b
	sandbox.NoLock, sandbox.JSON, sandbox.Out = false, false, io.Discard
	return sandbox
}

// Load reads the configuration, unless that is done, and prints its warnings. environ adds to the environment.
func (w *Workspace) Load(environ ...string) error {
	if w.config != nil {
		return nil
	}
	cfg, ds := schema.Load(".", schema.Options{Inputs: w.Inputs, Environ: append(w.Environ(), environ...)})
	if ds.HasErrors() {
		return ds
	}
	for i := range cfg.Repositories {
		if r := &cfg.Repositories[i]; w.IdentityFile != "" && !r.Plaintext {
			r.Identity, r.IsIdentityUnset = w.IdentityFile, false
		}
	}
	if err := overrideTimeouts(cfg, w.Timeout); err != nil {
		return err
	}
	if err := w.ResolveAsOf(cfg.Repositories); err != nil {
		return err
	}
	if w.LintConfig != nil {
		ds = append(ds, w.LintConfig(cfg)...)
	}
	w.Screen(w.Err).Diagnostics(ds)
	w.config = cfg
	return nil
}

// overrideTimeouts gives every host the timeout of the -timeout flag. Zero keeps the declared timeouts.
func overrideTimeouts(cfg *schema.Config, timeout time.Duration) error {
	if timeout == 0 {
		return nil
	}
	if !schema.FitsTimeout(timeout) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-timeout is out of range",
			Detail: fmt.Sprintf("It must be between 5 seconds and one hour, not %s.", timeout),
			Remedy: "For example: -timeout=5m"}
	}
	for i := range cfg.Nodes {
		cfg.Nodes[i].Connection.Timeout = timeout
	}
	return nil
}

// Open loads the configuration and prepares the connections to its hosts, unless that is done. With the option State it
// reads that file instead, and prepares no connections, so that no host can be reached.
func (w *Workspace) Open() (err error) {
	if err := w.Load(); err != nil || w.pool != nil {
		return err
	}
	if w.State == "" {
		w.pool, err = w.Connect(observe.Targets(w.config.DuringMove()))
		return err
	}
	file, err := statefile.Read(w.State)
	if err != nil {
		return err
	}
	w.recorded, err = observe.Declared(w.config, file.Observed())
	return err
}

// Close ends the connections to the hosts.
func (w *Workspace) Close() {
	if w.pool != nil {
		w.pool.Close()
	}
}

// Unload closes the workspace, so that the next Load or Open reads the configuration and connects again.
func (w *Workspace) Unload() {
	w.Close()
	w.config, w.pool = nil, nil
}

// Config returns the configuration, or nil before Load.
func (w *Workspace) Config() *schema.Config { return w.config }

// Declared returns the configuration as it was loaded, even after UseConfigAfterMove.
func (w *Workspace) Declared() *schema.Config { return cmp.Or(w.configBeforeMove, w.config) }

// UseConfigAfterMove replaces the configuration with the one that holds once the declared move is finished.
func (w *Workspace) UseConfigAfterMove() {
	w.configBeforeMove, w.config = w.config, w.config.AfterMove()
	for i := range w.config.Nodes { // the next move waits until the configuration shows that this one is over
		w.config.Nodes[i].Takes = nil
	}
}

// IsDerived reports whether the workspace was given its configuration by WithConfig or InSandbox.
func (w *Workspace) IsDerived() bool { return w.isDerived }

// Pool returns the connections to the hosts. It is nil before Open, and with the option State.
func (w *Workspace) Pool() host.Machines { return w.pool }

// Host returns the connection to a node. The workspace must be open.
func (w *Workspace) Host(node string) (host.Machine, bool) { return w.pool.Machine(node) }

// Recorded returns the observation that Open has read from the file of the option State, or nil.
func (w *Workspace) Recorded() *state.State { return w.recorded }

// Drilled returns the only backup that a sandbox sees, or nil for any other workspace.
func (w *Workspace) Drilled() *state.Backup { return w.drilled }
