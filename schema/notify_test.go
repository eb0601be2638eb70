package schema

import (
	"strings"
	"testing"
	"time"
)

func TestNotifyIsWrittenAndReadWithoutItsSecrets(t *testing.T) {
	cfg := &Config{
		Cluster:      Cluster{Name: "prod"},
		Nodes:        []Node{{Name: "m1", Address: "10.0.0.11", Role: RoleManager}},
		Repositories: []Repository{{Name: "nas", URL: "file:///nas", Plaintext: true}},
		Backups: []Backup{{Name: "state", Repository: "nas", MaxAge: time.Hour,
			Notify: &Notify{URLs: []Secret{NewSecret("ntfy://host/hunter2")}, Heartbeat: NewSecret("https://host/hunter2")}}},
	}
	src, err := Source(cfg, SourceOptions{NotifyVariable: "ALERT", HeartbeatVariable: "BEAT"})
	if err != nil || strings.Contains(string(src), "hunter2") {
		t.Fatalf("%v:\n%s", err, src)
	}
	dir := writeFiles(t, oneFile(string(src)))
	n := mustLoad(t, dir, Options{Environ: []string{"ALERT= ntfy://host/topic\r\n", "BEAT=no URL"}}).Backups[0].Notify
	if len(n.URLs) != 1 || n.URLs[0].Reveal() != "ntfy://host/topic" || n.Heartbeat.Reveal() != "no URL" || n.OnSuccess() {
		t.Errorf("with values: %+v", n)
	}
	n = mustLoad(t, dir, Options{}).Backups[0].Notify
	if len(n.URLs) != 1 || n.URLs[0].Known() || !n.Heartbeat.Set() || n.Heartbeat.Known() {
		t.Errorf("without values: %+v", n)
	}
	if _, ds := Load(dir, Options{WarnMissing: true}); len(ds) != 2 || ds.HasErrors() {
		t.Errorf("two warnings are wanted: %v", ds)
	}
}
