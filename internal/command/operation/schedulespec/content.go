// Package schedulespec computes what apply installs on a host for a backup's schedule, and compares the installed
// schedules with that.
package schedulespec

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/schema"
)

// InputVariableKeyPrefix precedes the name of a -var variable among a schedule's values. No environment variable has a dot.
const InputVariableKeyPrefix = "var."

// BuildInstallation returns the files, values and keys that the schedule of a backup block needs on its host. seen is the latest
// observation, which shows the nodes that can be reached. It may be nil.
func BuildInstallation(ws *workspace.Workspace, seen *state.State, backup string) (reach.ScheduleInstallation, error) {
	cfg := ws.Config()
	b := cfg.Backup(backup)
	if b == nil || b.Schedule == nil {
		return reach.ScheduleInstallation{}, fmt.Errorf("the configuration has no schedule for backup %q", backup)
	}
	if list := cfg.Outside.VarFiles; len(list) > 0 {
		return reach.ScheduleInstallation{}, diag.Diagnostic{Severity: diag.Error,
			Summary: "Scheduled runs can't read " + strings.Join(list, ", "),
			Detail: "You gave it with -var-file, but scheduled runs only read requeen.rqvars and *.auto.rqvars " +
				"in the configuration's directory.",
			Remedy: "rename it to something.auto.rqvars and remove -var-file, or set the values with -var or RQ_VAR_…"}
	}
	out := reach.ScheduleInstallation{ConfigFiles: map[string][]byte{}, SecretValues: map[string][]byte{}}
	if err := addConfigFiles(cfg, &out); err != nil {
		return reach.ScheduleInstallation{}, err
	}
	if err := addEnvAndVarValues(cfg, ws.VariableInputs, b, &out); err != nil {
		return reach.ScheduleInstallation{}, err
	}
	if err := addCredentials(cfg, seen, b, &out); err != nil {
		return reach.ScheduleInstallation{}, err
	}
	out.RepositoryLabels, out.DataTimeLimit, out.Incremental = b.Places(), MaxDataBackupDuration(*b), b.Incremental
	out.PrimaryRepositoryLocation, out.HTMLOverviewPath = repositoryLocation(cfg, backup), b.Schedule.HTML
	out.Protection = protection.Summarize(cfg, b)
	out.LoginNodes, out.UnreachableLoginNodes = loginNodesByReachability(cfg, seen, b)
	out.RunsDrills = b.DrillBudget != nil
	out.SFTPRepositoryLabels = authorizedRepositories(cfg, b)
	if b.Applications != nil { // a run may find a directory anywhere, and must not see an empty private one there
		out.HostDirectoriesToRead = []string{"/tmp", "/var/tmp"}
	}
	if len(b.Copies) > 0 {
		out.DataTimeLimit += extraTimeForBackupCopy
	}
	for _, d := range b.Data {
		if d.Node != b.Schedule.On {
			continue
		}
		if d.Path != "" {
			out.HostDirectoriesToRead = append(out.HostDirectoriesToRead, d.Path)
		}
		out.HasHostCommands = out.HasHostCommands || runsOutsideContainer(d.Before) || runsOutsideContainer(d.After)
	}
	keys, err := privateSignKeysByRepository(cfg, b)
	out.SignKeysByRepository = keys
	return out, err
}

const (
	// timedPhasesPerSource counts the phases of a source that may each take its whole timeout: the command before, stopping
	// the services, reading, and the command after.
	timedPhasesPerSource = 4
	// applicationsBlockTimeoutFactor is how many times its timeout all sources of an applications block get together. The
	// number of sources that a run will find is not known when its schedule is installed.
	applicationsBlockTimeoutFactor = 24
	// extraTimeForBackupCopy is the extra time for a run that copies its backup. With the time of any run it adds up to
	// a day, after which the next run is due.
	extraTimeForBackupCopy = 12 * time.Hour
)

// MaxDataBackupDuration returns how long a run may take to back up the data of a block.
func MaxDataBackupDuration(b schema.Backup) (sum time.Duration) {
	if b.Applications != nil {
		sum = applicationsBlockTimeoutFactor * b.Applications.Timeout
	}
	for _, d := range b.Data {
		sum += timedPhasesPerSource * d.Timeout
	}
	return sum
}

// runsOutsideContainer reports whether a command is declared, and runs outside any container.
func runsOutsideContainer(c *schema.Command) bool { return c != nil && c.Service == "" }

// addConfigFiles adds the configuration's files, and the files that it reads.
func addConfigFiles(cfg *schema.Config, out *reach.ScheduleInstallation) error {
	for _, f := range cfg.Files {
		out.ConfigFiles[f.Name] = withoutUnlockKey(cfg, f.Bytes)
	}
	for _, name := range cfg.Outside.Files {
		text, err := os.ReadFile(filepath.Join(cfg.Dir, filepath.FromSlash(name)))
		if err != nil {
			return err
		}
		out.ConfigFiles[name] = withoutUnlockKey(cfg, savedtext.ToUTF8WithUnixNewlines(text))
	}
	for _, name := range cfg.Outside.Unneeded {
		out.ConfigFiles[name] = nil // the file must exist, but may be empty
	}
	return nil
}

// addEnvAndVarValues adds the values of environment variables and of -var. A variable that env() names, and that is not set on
// this machine, keeps its value on the host: another machine may have installed it. Storage credentials are left out.
func addEnvAndVarValues(cfg *schema.Config, inputs []schema.Input, b *schema.Backup, out *reach.ScheduleInstallation) error {
	isCredential := func(name string) bool {
		return state.IsCredential(name) && slices.Contains(b.Schedule.Environment, name)
	}
	for _, name := range slices.DeleteFunc(slices.Clone(cfg.Outside.Environment), isCredential) {
		if value, isSet := os.LookupEnv(name); isSet {
			out.SecretValues[name] = withoutUnlockKey(cfg, []byte(value))
		} else if !slices.Contains(b.Schedule.Environment, name) {
			out.PreservedValueNames = append(out.PreservedValueNames, name)
		}
	}
	for _, name := range slices.DeleteFunc(slices.Clone(b.Schedule.Environment), isCredential) {
		value, isSet := os.LookupEnv(name)
		if !isSet {
			return unsetVariableError(name, b)
		}
		out.SecretValues[name] = []byte(value)
	}
	for _, in := range inputs {
		if in.File == "" {
			out.SecretValues[InputVariableKeyPrefix+in.Name] = withoutUnlockKey(cfg, []byte(in.Value))
		}
	}
	return nil
}

func unsetVariableError(name string, b *schema.Backup) error {
	return diag.Diagnostic{Severity: diag.Error,
		Summary: fmt.Sprintf("%s is not set, but the schedule of backup %q lists it in environment", name, b.Name),
		Detail:  "Scheduled runs would not have it.",
		Remedy:  "set it where requeen apply runs, or remove it from environment"}
}

// withoutUnlockKey replaces the unlock key in a value or a file with a placeholder. A key that comes from a variable or
// a local would otherwise be stored in clear text on the disk that it locks.
func withoutUnlockKey(cfg *schema.Config, value []byte) []byte {
	key := cfg.Cluster.UnlockKey
	if !key.Known() {
		return value
	}
	return bytes.ReplaceAll(value, []byte(key.Reveal()), []byte(schema.WithheldUnlockKey))
}

// privateSignKeysByRepository returns the private signing keys of a block's repositories, by name. A repository that
// only receives copies with their original signatures needs none.
func privateSignKeysByRepository(cfg *schema.Config, b *schema.Backup) (map[string][]byte, error) {
	keys := map[string][]byte{}
	for i, name := range b.Places() {
		r := cfg.Repository(name)
		if isCopy := i > 0 && r != nil; isCopy && !r.SignKeySet() {
			continue
		}
		key, err := signKey(r)
		if err != nil {
			return nil, err
		}
		if key != nil {
			keys[name] = key
		}
	}
	return keys, nil
}

// signKey returns a repository's private signing key, or nil if its backups are not signed.
func signKey(r *schema.Repository) ([]byte, error) {
	switch {
	case r == nil || !r.Signs():
		return nil, nil
	case r.SignKey.Known():
		return []byte(r.SignKey.Reveal()), nil
	case r.SignKeyFile == "":
		return nil, fmt.Errorf("the sign_key of repository %q is not available on this machine", r.Name)
	}
	return os.ReadFile(r.SignKeyFile)
}

// repositoryLocation returns the location of a backup block's repository, or "" if there is no such block.
func repositoryLocation(cfg *schema.Config, backup string) string {
	if b := cfg.Backup(backup); b != nil {
		if r := cfg.Repository(b.Repository); r != nil {
			return r.Location()
		}
	}
	return ""
}

// loginNodesByReachability returns the nodes that a schedule's runs log in to, divided by whether an observation has
// reached them.
func loginNodesByReachability(cfg *schema.Config, seen *state.State, b *schema.Backup) (reached, unreached []string) {
	for _, name := range remoteNodesUsedBySchedule(cfg, b) {
		if wasReached(seen, name) {
			reached = append(reached, name)
		} else {
			unreached = append(unreached, name)
		}
	}
	return reached, unreached
}

// wasReached reports whether an observation has reached a node. seen may be nil.
func wasReached(seen *state.State, node string) bool {
	if seen == nil {
		return false
	}
	h := seen.Host(node)
	return h != nil && h.Looked == state.Present
}

// remoteNodesUsedBySchedule returns the nodes that a schedule's runs work on, apart from its own host.
func remoteNodesUsedBySchedule(cfg *schema.Config, b *schema.Backup) (names []string) {
	mayHoldData := func(node string) bool { // a dump has no node: it is made wherever its service runs
		isOnNode := func(d schema.Data) bool { return d.Node == node || d.Node == "" }
		return b.Applications != nil || slices.ContainsFunc(b.Data, isOnNode)
	}
	for _, n := range cfg.Nodes {
		if n.Name == b.Schedule.On || n.Connection.None {
			continue
		}
		mayProvideSwarmState := n.Role == schema.RoleManager && b.From != b.Schedule.On
		if mayHoldData(n.Name) || mayProvideSwarmState {
			names = append(names, n.Name)
		}
	}
	return names
}
