package schedule

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/schema"
)

// openGiven opens the workspace with what was put beside the program on a schedule's host.
func (s *Runner) openGiven(opts BackupRunOptions) error {
	if opts.On != "" {
		// A schedule's copy of the configuration has no identity, so a recommended restore must not use it.
		s.Chdir = ""
	}
	inputs, environ, err := opts.values()
	if err != nil {
		return err
	}
	s.VariableInputs = append(s.VariableInputs, inputs...)
	if err := s.LoadConfigOnce(environ...); err != nil {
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
		if name, is := strings.CutPrefix(e.Name(), schedulespec.InputVariableKeyPrefix); is {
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
	return opts.useScheduleSSHKey(cfg)
}

// TestNotify sends test messages. With opts.Given it is the part that runs on a schedule's host.
func (s *Runner) TestNotify(ctx context.Context, opts BackupRunOptions) error {
	if err := s.openGiven(opts); err != nil {
		return err
	}
	return s.notifier.SendTestMessages(ctx, opts.Name, opts.On, opts.Given != "")
}
