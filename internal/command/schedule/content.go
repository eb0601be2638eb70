package schedule

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// varValue stands before the name of a variable that was given by -var, among the
// values of a schedule. No environment variable has a dot.
const varValue = "var."

// Content is what the schedule of a backup takes along from here.
func (s *Runner) Content(backup string) (reach.Schedule, error) {
	b := s.Config().Backup(backup)
	if b == nil || b.Schedule == nil {
		return reach.Schedule{}, fmt.Errorf("the configuration has no schedule of a backup %q", backup)
	}
	if list := s.Config().Outside.VarFiles; len(list) > 0 {
		return reach.Schedule{}, diag.Diagnostic{Severity: diag.Error, Summary: "Scheduled runs can't read " + strings.Join(list, ", "),
			Detail: "You gave it with -var-file, but scheduled runs only read requeen.rqvars and *.auto.rqvars in the configuration's directory.",
			Remedy: "rename it to something.auto.rqvars and remove -var-file, or set the values with -var or RQ_VAR_…"}
	}
	out := reach.Schedule{Config: map[string][]byte{}, Values: map[string][]byte{}}
	for _, f := range s.Config().Files {
		out.Config[f.Name] = s.withoutUnlockKey(f.Bytes)
	}
	for _, name := range s.Config().Outside.Files {
		text, err := os.ReadFile(filepath.Join(s.Config().Dir, filepath.FromSlash(name)))
		if err != nil {
			return reach.Schedule{}, err
		}
		out.Config[name] = s.withoutUnlockKey(savedtext.Lines(text))
	}
	for _, name := range s.Config().Outside.Unneeded {
		out.Config[name] = nil // it is read, and may be empty
	}
	if err := s.scheduleValues(b, &out); err != nil {
		return reach.Schedule{}, err
	}
	out.Repositories, out.DataTime, out.Incremental = b.Places(), dataTime(*b), b.Incremental
	out.StoresIn, out.Overview = storesIn(s.Config(), backup), b.Schedule.HTML
	out.Protection = protection.Of(s.Config(), b)
	out.Logins, out.Unreached = s.scheduleLogins(b)
	out.Drills = b.DrillBudget != nil
	out.Servers = operation.AuthorizedPlaces(s.Config(), b)
	if b.Applications != nil { // a run may find a directory anywhere, and must not see an empty one of its own there
		out.Directories = []string{"/tmp", "/var/tmp"}
	}
	if len(b.Copies) > 0 {
		out.DataTime += copyTime
	}
	for _, d := range b.Data {
		if d.Node != b.Schedule.On {
			continue
		}
		if d.Path != "" {
			out.Directories = append(out.Directories, d.Path)
		}
		out.Commands = out.Commands || onHost(d.Before) || onHost(d.After)
	}
	keys, err := s.scheduleSignKeys(b)
	out.SignKeys = keys
	return out, err
}

// dataParts are those of a data source that may each take as long as its timeout says:
// the command before, the stop of the services, the reading, the command after.
const dataParts = 4

// copyTime is how much longer the run of a schedule may take that copies its backup: beside the time
// of any run a day, after which the next one is due.
const copyTime = 12 * time.Hour

// foundParts is how many times the timeout of an applications block its sources get together. How many
// a run will find is not known when its schedule is installed.
const foundParts = 24

// dataTime is how long the data of a backup may take.
func dataTime(b schema.Backup) (sum time.Duration) {
	if b.Applications != nil {
		sum = foundParts * b.Applications.Timeout
	}
	for _, d := range b.Data {
		sum += dataParts * d.Timeout
	}
	return sum
}

// onHost tells whether there is a command, and it runs on the host itself.
func onHost(c *schema.Command) bool { return c != nil && c.Service == "" }

// scheduleSignKeys are the private keys of the repositories that hold a backup, by their
// labels. One that gets copies as they were signed elsewhere needs none.
func (s *Runner) scheduleSignKeys(b *schema.Backup) (map[string][]byte, error) {
	keys := map[string][]byte{}
	for i, name := range b.Places() {
		r := s.Config().Repository(name)
		if i > 0 && r != nil && !r.SignKeySet() {
			continue
		}
		key, err := scheduleSignKey(r)
		if err != nil {
			return nil, err
		}
		if key != nil {
			keys[name] = key
		}
	}
	return keys, nil
}

// scheduleValues are the values of environment variables, and those given by -var. What
// env() names and is not set here stays as it is on the host: another machine, which had
// it, may have put it there.
func (s *Runner) scheduleValues(b *schema.Backup, out *reach.Schedule) error {
	for _, name := range s.Config().Outside.Environment {
		if value, set := os.LookupEnv(name); set {
			out.Values[name] = s.withoutUnlockKey([]byte(value))
		} else if !slices.Contains(b.Schedule.Environment, name) {
			out.Keep = append(out.Keep, name)
		}
	}
	for _, name := range b.Schedule.Environment {
		value, set := os.LookupEnv(name)
		if !set {
			return diag.Diagnostic{Severity: diag.Error, Summary: name + " is not set, but the schedule of backup " + b.Name + " needs it (environment)",
				Detail: "Scheduled runs would not have it.", Remedy: "set it where requeen apply runs, or remove it from environment"}
		}
		out.Values[name] = []byte(value)
	}
	for _, in := range s.Inputs {
		if in.File == "" {
			out.Values[varValue+in.Name] = s.withoutUnlockKey([]byte(in.Value))
		}
	}
	return nil
}

// withoutUnlockKey takes the unlock key out of a value or a file: one that comes by way of a variable
// or a local would lie on the host in clear, beside what it locks.
func (s *Runner) withoutUnlockKey(value []byte) []byte {
	key := s.Config().Cluster.UnlockKey
	if !key.Known() {
		return value
	}
	return bytes.ReplaceAll(value, []byte(key.Reveal()), []byte(schema.WithheldUnlockKey))
}

// scheduleSignKey is the private key of a repository whose backups are signed; nil of
// any other.
func scheduleSignKey(r *schema.Repository) ([]byte, error) {
	switch {
	case r == nil || !r.Signs():
		return nil, nil
	case r.SignKey.Known():
		return []byte(r.SignKey.Reveal()), nil
	case r.SignKeyFile == "":
		return nil, errors.New("the sign_key of repository " + r.Name + " is not known here")
	}
	return os.ReadFile(r.SignKeyFile)
}

// compareValues finds which values on the hosts are not those that are at hand here, and
// forgets the prints by which that is told. What is not at hand is not compared.
func (s *Runner) compareValues(st *state.State) {
	for i := range st.Hosts {
		for k := range st.Hosts[i].Schedules {
			have := &st.Hosts[i].Schedules[k]
			prints := have.Prints
			have.Prints, have.Stale = nil, nil
			if b := s.Config().Backup(have.Backup); have.Cluster != s.Config().Cluster.Name || b == nil || b.Schedule == nil {
				continue
			}
			if now, err := s.Content(have.Backup); err == nil {
				have.Stale = staleValues(prints, now)
			}
		}
	}
}

func staleValues(prints map[string]string, now reach.Schedule) []string {
	var list []string
	values := map[string][]byte{}
	for name, value := range now.Values {
		values[name] = value
	}
	for repository, key := range now.SignKeys {
		values[host.SignKeyValue(repository)] = key
	}
	for name, value := range values {
		if !host.Printed(prints[name], value) {
			list = append(list, name)
		}
	}
	for name := range prints {
		if _, given := values[name]; !given && strings.HasPrefix(name, varValue) {
			list = append(list, name)
		}
	}
	slices.Sort(list)
	return list
}

// openGiven opens the session with what was put beside the program on a schedule's host.
func (s *Runner) openGiven(opts BackupRunOptions) error {
	inputs, environ, err := opts.values()
	if err != nil {
		return err
	}
	s.Inputs = append(s.Inputs, inputs...)
	if err := s.Load(environ...); err != nil {
		return err
	}
	if s.Config().IsIncoming(opts.On) { // only a finished move installs a schedule there
		*s.Config() = *s.Config().AfterMove()
	}
	if err := opts.adapt(s.Config()); err != nil {
		return err
	}
	return s.Open()
}

// values reads what stands in the place of the environment and of -var. What is to be
// exported is set in the program's own environment, where libraries look for it.
func (opts BackupRunOptions) values() (inputs []schema.Input, environ []string, err error) {
	if opts.Given == "" {
		return nil, nil, nil
	}
	// The PATH that NixOS gives a service has no ssh.
	if err := os.Setenv("PATH", os.Getenv("PATH")+":/run/current-system/sw/bin"); err != nil {
		return nil, nil, err
	}
	entries, err := os.ReadDir(filepath.Join(opts.Given, "values"))
	if err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		text, err := os.ReadFile(filepath.Join(opts.Given, "values", e.Name()))
		if err != nil {
			return nil, nil, err
		}
		if name, is := strings.CutPrefix(e.Name(), varValue); is {
			inputs = append(inputs, schema.Input{Name: name, Value: string(text)})
			continue
		}
		environ = append(environ, e.Name()+"="+string(text))
	}
	for _, name := range opts.Export {
		text, err := os.ReadFile(filepath.Join(opts.Given, "values", name))
		if err != nil {
			return nil, nil, err
		}
		if err := os.Setenv(name, string(text)); err != nil {
			return nil, nil, err
		}
	}
	return inputs, environ, nil
}

// adapt makes a configuration that was read elsewhere fit this machine: this node is
// reached without ssh, another that was local there is not here, and the keys to sign
// with are those that were put here.
func (opts BackupRunOptions) adapt(cfg *schema.Config) error {
	if opts.On != "" && cfg.Node(opts.On) == nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "There is no node " + opts.On, Detail: "-on needs the name that this machine has in the configuration.", Remedy: "use a node from the configuration"}
	}
	for i := range cfg.Nodes {
		switch c := &cfg.Nodes[i].Connection; {
		case opts.On == "":
		case cfg.Nodes[i].Name == opts.On:
			*c = schema.Connection{Local: true, Range: c.Range}
		case c.Local:
			*c = schema.Connection{None: true, Range: c.Range}
		}
	}
	for i := range cfg.Repositories {
		r := &cfg.Repositories[i]
		key := filepath.Join(opts.Given, "keys", r.Name)
		if _, err := os.Stat(key); opts.Given != "" && err == nil {
			r.SignKeyFile, r.SignKey = key, schema.Secret{}
		}
	}
	return opts.useOwnKey(cfg)
}

// Inspect adds to an observation how its installed schedules differ from the declared ones.
func (s *Runner) Inspect(ctx context.Context, st *state.State) {
	s.compareValues(st)
	s.readOldSchedules(ctx, st)
	renewRehearsals(st)
}

// TestNotify sends test messages. With opts.Given it is the part that runs on a schedule's host.
func (s *Runner) TestNotify(ctx context.Context, opts BackupRunOptions) error {
	if err := s.openGiven(opts); err != nil {
		return err
	}
	return s.notifier.Test(ctx, opts.Name, opts.On, opts.Given != "")
}
