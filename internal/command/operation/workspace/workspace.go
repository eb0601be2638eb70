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

	// OnlyBackupBlockName is the only backup block that the command backs up. It is set for backup run.
	OnlyBackupBlockName string
	// ScheduleNodeName is the node whose schedule has started the command, or "".
	ScheduleNodeName string
	// DailyMaintenanceDir limits the read-back and the pruning of a schedule that runs several times a day.
	DailyMaintenanceDir repository.DailyTaskDir

	config            *schema.Config
	configBeforeMove  *schema.Config // nil unless UseConfigAfterMove has replaced config
	hasInjectedConfig bool

	hostConnections     host.MachineProvider // nil before Open, and if recorded is set
	observationFromFile *state.State
	backupBeingDrilled  *state.Backup

	repositoryView       *repository.View
	decryptedBackupCache *DecryptedBackupCache
	suggestedAsOfCommand string // the command that SuggestAsOfForLostBackups has printed
}

// New returns a workspace that has not loaded its configuration yet.
func New(options Options) *Workspace {
	return &Workspace{Options: options, repositoryView: new(repository.View), decryptedBackupCache: newDecryptedBackupCache()}
}

// WithConfig returns a workspace for another configuration of the same hosts, such as the source or the target of a
// move. It borrows the connections and the view of the repositories, so it must not be closed. It has its own options
// and decrypted backups.
func (w *Workspace) WithConfig(cfg *schema.Config) *Workspace {
	derived := New(w.Options)
	derived.config, derived.hostConnections, derived.DailyMaintenanceDir = cfg, w.hostConnections, w.DailyMaintenanceDir
	derived.hasInjectedConfig, derived.repositoryView = true, w.repositoryView
	derived.ArgsForAsOfSuggestion = nil // only the command's own workspace suggests -as-of
	return derived
}

// ForDrillSandbox returns a silent workspace for a drill. It reaches only the hosts of pool, and sees only one backup.
func (w *Workspace) ForDrillSandbox(cfg *schema.Config, pool host.MachineProvider, b *state.Backup) *Workspace {
	sandbox := w.WithConfig(cfg)
	sandbox.hostConnections, sandbox.backupBeingDrilled = pool, b
	sandbox.NoLock, sandbox.JSON, sandbox.Out = false, false, io.Discard
	return sandbox
}

// LoadConfigOnce reads the configuration, unless that is done, and prints its warnings. environ adds to the environment.
func (w *Workspace) LoadConfigOnce(environ ...string) error {
	if w.config != nil {
		return nil
	}
	cfg, ds := schema.Load(".", schema.Options{Inputs: w.VariableInputs, Environ: append(w.Environ(), environ...)})
	if ds.HasErrors() {
		return ds
	}
	if w.CommandRefusedByCopies != "" && !cfg.Capabilities().StoresBackups {
		return NotOnCopyError(cfg, "requeen "+w.CommandRefusedByCopies)
	}
	for i := range cfg.Repositories {
		if r := &cfg.Repositories[i]; w.IdentityFileOverride != "" && !r.Plaintext {
			r.Identity, r.IsIdentityUnset = w.IdentityFileOverride, false
		}
	}
	if err := overrideTimeouts(cfg, w.HostTimeoutOverride); err != nil {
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

// Open loads the configuration and prepares the connections to its hosts, unless that is done. With the option
// ObservationFilePath it reads that file instead, and prepares no connections, so that no host can be reached.
func (w *Workspace) Open() (err error) {
	if err := w.LoadConfigOnce(); err != nil || w.hostConnections != nil {
		return err
	}
	if w.Recording != nil {
		return w.openRecording()
	}
	if w.ObservationFilePath == "" {
		w.hostConnections, err = w.PrepareConnections(observe.Targets(w.config.DuringMove()))
		return err
	}
	file, err := statefile.Read(w.ObservationFilePath)
	if err != nil {
		return err
	}
	w.observationFromFile, err = observe.Declared(w.config, file.Observed())
	return err
}

// Close ends the connections to the hosts.
func (w *Workspace) Close() {
	if w.hostConnections != nil {
		w.hostConnections.Close()
	}
}

// CloseAndForgetConfig closes the workspace, so that the next Load or Open reads the configuration and connects again.
func (w *Workspace) CloseAndForgetConfig() {
	w.Close()
	w.config, w.hostConnections, w.repositoryView = nil, nil, new(repository.View)
}

// Config returns the configuration, or nil before Load.
func (w *Workspace) Config() *schema.Config { return w.config }

// ConfigAsLoaded returns the configuration as it was loaded, even after UseConfigAfterMove.
func (w *Workspace) ConfigAsLoaded() *schema.Config { return cmp.Or(w.configBeforeMove, w.config) }

// UseConfigAfterMove replaces the configuration with the one that holds once the declared move is finished.
func (w *Workspace) UseConfigAfterMove() {
	w.configBeforeMove, w.config = w.config, w.config.AfterMove()
	for i := range w.config.Nodes { // the next move waits until the configuration shows that this one is over
		w.config.Nodes[i].Takes = nil
	}
}

// HasInjectedConfig reports whether the workspace was given its configuration by WithConfig or ForDrillSandbox.
func (w *Workspace) HasInjectedConfig() bool { return w.hasInjectedConfig }

// HostConnections returns the connections to the hosts. It is nil before Open, and with the option State.
func (w *Workspace) HostConnections() host.MachineProvider { return w.hostConnections }

// Host returns the connection to a node. The workspace must be open.
func (w *Workspace) Host(node string) (host.Machine, bool) { return w.hostConnections.Machine(node) }

// ObservationFromFile returns the observation that Open has read from the file of the option State, or nil.
func (w *Workspace) ObservationFromFile() *state.State { return w.observationFromFile }

// BackupBeingDrilled returns the only backup that a sandbox sees, or nil for any other workspace.
func (w *Workspace) BackupBeingDrilled() *state.Backup { return w.backupBeingDrilled }
