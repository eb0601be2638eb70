package schedule

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
)

// refuseOnCopiedHost returns an error if a schedule runs on another machine than it was installed on. The first such run
// sends a message under this machine's own name. No run contacts a node or a repository, runs a hook or sends a heartbeat.
func (s *Runner) refuseOnCopiedHost(opts BackupRunOptions) error {
	if opts.Given == "" {
		return nil
	}
	machineID, _ := observe.MachineIdentity()
	installedOn, machine := host.ReadScheduleMachine(opts.Given), state.MachineMark(machineID)
	if installedOn == "" || installedOn == machine {
		return nil
	}
	hostname, _ := os.Hostname()
	refusal := diag.Diagnostic{Severity: diag.Error, Code: diag.ScheduleCopied,
		Summary: fmt.Sprintf("%s is a copy of %s, and makes no backups", hostname, opts.On),
		Detail:  fmt.Sprintf("The schedule of backup %q was installed on a machine with another machine ID.", opts.Name),
		Remedy:  diag.Remedy(diag.ScheduleCopied)}
	if err := s.openGiven(opts); err != nil || s.Config().Backup(opts.Name) == nil {
		return refusal
	}
	refusal.Remedy = "If this machine has taken the place of " + opts.On + ", run requeen apply in the configuration's directory. " +
		"If not, remove the schedule by running this here as root: " + state.RemoveSchedule(s.Config().Cluster.Name, opts.Name)
	reported := filepath.Join(s.JournalRoot(), ".copy-reported-"+machine)
	if _, err := os.Stat(reported); errors.Is(err, fs.ErrNotExist) && s.notifier.NotifyOfCopiedHost(opts.Name, refusal) {
		return errors.Join(refusal, atomicfile.Write(reported, nil))
	}
	return refusal
}
