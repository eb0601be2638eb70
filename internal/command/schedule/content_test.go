package schedule

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// TestGiven: a configuration that was read on a laptop is one of the schedule's host.
func TestGiven(t *testing.T) {
	dir := t.TempDir()
	fixture.Put(t, filepath.Join(dir, "values", "UNLOCK_KEY"), "hush")
	fixture.Put(t, filepath.Join(dir, "values", "RQ_TEST_EXPORTED"), "exported")
	fixture.Put(t, filepath.Join(dir, "values", "var.dc"), "ams")
	fixture.Put(t, filepath.Join(dir, "keys", "offsite"), "key")
	t.Setenv("RQ_TEST_EXPORTED", "")
	g := BackupRunOptions{Given: dir, On: "m1", Export: []string{"RQ_TEST_EXPORTED"}}
	inputs, environ, err := g.values()
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(environ, "UNLOCK_KEY=hush") || !slices.Equal(inputs, []schema.Input{{Name: "dc", Value: "ams"}}) {
		t.Errorf("environment %v, variables %v", environ, inputs)
	}
	if os.Getenv("RQ_TEST_EXPORTED") != "exported" || os.Getenv("UNLOCK_KEY") != "" {
		t.Error("what is exported is not what was named")
	}
	cfg := &schema.Config{
		Nodes: []schema.Node{{Name: "laptop", Connection: schema.Connection{Local: true}}, {Name: "m1", Connection: schema.Connection{Become: "sudo"}},
			{Name: "m2", Connection: schema.Connection{SSH: schema.Target{Host: "m2"}}}},
		Repositories: []schema.Repository{{Name: "nas", SignKeyFile: "/home/ops/key"}, {Name: "offsite", SignKey: schema.NewSecret("old")}},
	}
	if err := g.adapt(cfg); err != nil {
		t.Fatal(err)
	}
	if c := cfg.Nodes[1].Connection; !c.Local || c.Become != "" {
		t.Errorf("the node itself is reached by %+v", c)
	}
	if !cfg.Nodes[0].Connection.None || cfg.Nodes[2].Connection.SSH.Host != "m2" {
		t.Errorf("the others are reached by %+v", cfg.Nodes)
	}
	if r := cfg.Repositories[1]; r.SignKeyFile != filepath.Join(dir, "keys", "offsite") || r.SignKey.Set() || cfg.Repositories[0].SignKeyFile != "/home/ops/key" {
		t.Errorf("the keys are %+v", cfg.Repositories)
	}
	if (BackupRunOptions{On: "m9"}).adapt(cfg) == nil {
		t.Error("a node that is not declared is taken")
	}
}

func TestAScheduleUsesItsKeyOnTheTargetOfAMove(t *testing.T) {
	dir := t.TempDir()
	fixture.Put(t, filepath.Join(dir, "ssh", "config"), "")
	fixture.Put(t, filepath.Join(dir, "ssh", "nodes", "w2.conf"), "")
	t.Setenv("RQ_SSH_CONFIG", "")
	cfg := &schema.Config{Incoming: []schema.Node{{Name: "w2", Connection: schema.Connection{SSH: schema.Target{Host: "10.0.0.22"}}}}}
	err := BackupRunOptions{Given: filepath.Join(dir, "files")}.useScheduleSSHKey(cfg)
	if have := cfg.Incoming[0].Connection.SSH.Host; err != nil || have != host.ScheduleSSHAlias(filepath.Join(dir, "ssh", "config"), "w2") {
		t.Errorf("w2 is reached as %q (%v)", have, err)
	}
}
