package cli

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// stored is a backup in a history. Its epoch and parent are given by how many hours ago they began, 0 for the first.
type stored struct {
	age, epoch, parent int // in hours
	elsewhere          bool
	spoil              func(*state.Backup)
}

// TestLatestIsOneBackup: in each history, every command takes the same backup as the plan, or refuses.
func TestLatestIsOneBackup(t *testing.T) {
	const refused = -1
	suspect := func(b *state.Backup) { b.Suspect = []string{"it is empty"} }
	safety := func(b *state.Backup) { b.Kind = state.KindSafety }
	for name, c := range map[string]struct {
		history            []stored
		live               int // the entry whose epoch the swarm is in
		reads, proves, ask int // the entry that is taken by commands that read, by those that check, and by the plan
		says               string
	}{
		"no recovery":                          {history: []stored{{age: 2}, {age: 30}}},
		"a recovery":                           {history: []stored{{age: 2, epoch: 5}, {age: 6}}},
		"a recovery onto new hosts":            {history: []stored{{age: 2, epoch: 5}, {age: 6, elsewhere: true}}},
		"a recovery from an older backup":      {history: []stored{{age: 2, epoch: 5}, {age: 6, epoch: 90}, {age: 100}}},
		"nothing shows the epoch between":      {history: []stored{{age: 2, epoch: 5, parent: 6}, {age: 7}}},
		"the old swarm's clock was ahead":      {history: []stored{{age: 4, epoch: 5}, {age: 2}}, says: "another branch"},
		"a recovery by a clock that is behind": {history: []stored{{age: 2, epoch: 300, parent: 200}, {age: 100, epoch: 200}}},
		"the old swarm went on for a while":    {history: []stored{{age: 2, epoch: 200}, {age: 100}}},
		"a backup is dated in the future":      {history: []stored{{age: 2, epoch: 5}, {age: -900}}, says: "in the future"},
		"a safety copy is newer":               {history: []stored{{age: 5}, {age: 2, spoil: safety}}},
		"the newest is suspect":                {history: []stored{{age: 5}, {age: 2, spoil: suspect}}, proves: refused, says: "it is empty"},
		"a trial has the newest backup":        {history: []stored{{age: 6}, {age: 2, epoch: 5, parent: 90, elsewhere: true}}, reads: refused, proves: refused},
		"the swarm went on after a trial":      {history: []stored{{age: 2}, {age: 80, epoch: 90, elsewhere: true}}, reads: refused, proves: refused},
		"a recovery after a trial":             {history: []stored{{age: 2, epoch: 5}, {age: 8, epoch: 9, elsewhere: true}, {age: 10}}},
		"a second restore looks like a trial":  {history: []stored{{age: 2, epoch: 5}, {age: 4, epoch: 90}, {age: 100}}, reads: refused, proves: refused},
		"a day after that second restore":      {history: []stored{{age: 2, epoch: 30}, {age: 29, epoch: 90}, {age: 100}}},
		"a trial on the same addresses":        {history: []stored{{age: 2, epoch: 5}, {age: 6}}, live: 1, ask: refused},
	} {
		t.Run(name, func(t *testing.T) {
			in, ids := withHistory(t, c.history)
			id := func(at int) string {
				if at == refused {
					return ""
				}
				return ids[at]
			}
			for command, want := range map[string]int{"verify -level=objects latest": c.proves, "files latest web": c.reads, "copy -to-url=file://" + t.TempDir() + " latest": c.reads, "pin latest": c.reads} {
				status, out, errOut := typed(strings.Fields("backup " + command)...)
				switch {
				case want == refused && (status == 0 || !strings.Contains(unwrapped(errOut), ids[0]) || !strings.Contains(unwrapped(errOut), ids[1])):
					t.Errorf("%s does not refuse with both IDs: %d\n%s%s", command, status, out, errOut)
				case want != refused && (status != 0 || !strings.Contains(out, id(want))):
					t.Errorf("%s does not take %s: %d\n%s%s", command, id(want), status, out, errOut)
				case !strings.Contains(unwrapped(errOut), c.says):
					t.Errorf("%s does not say %q: %s", command, c.says, errOut)
				}
			}
			in.State.Swarm.Epoch, in.State.Swarm.ParentEpoch = epochOf(in.Now, c.history[c.live].epoch), epochOf(in.Now, c.history[c.live].parent)
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			if restores := p.Recovery != nil; restores == (c.ask == refused) || (restores && p.Recovery.Backup != id(c.ask)) {
				t.Errorf("the plan does not take %q: %s; %+v", id(c.ask), p.Summary, p.Unmet)
			}
		})
	}
}

func epochOf(now time.Time, hoursAgo int) string {
	if hoursAgo == 0 {
		return ""
	}
	return now.Add(-time.Duration(hoursAgo)*time.Hour).Format(state.IDTime) + "-eeeeee"
}

// withHistory stores backups in a repository, and changes to the directory of its configuration. It returns
// their IDs, and the input of a plan that restores the latest one into a healthy swarm.
func withHistory(t *testing.T, history []stored) (in plan.Input, ids []string) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	golden := plancase.Dir("restore-asked")
	in = plan.Input{State: plancase.State(t, golden), Now: time.Now().UTC().Truncate(time.Second), Restore: "latest"}
	text, err := os.ReadFile(filepath.Join(golden, "config.rq.hcl"))
	must(err)
	dir := t.TempDir()
	before, rest, _ := strings.Cut(string(text), `repository "local" {`)
	_, after, _ := strings.Cut(rest, "\n}\n")
	config := fmt.Sprintf("%srepository \"local\" {\n  url = \"file://%s/backups\"\n  plaintext = true\n}\n%s", before, dir, after)
	must(os.WriteFile(filepath.Join(dir, "prod.rq.hcl"), []byte(config), 0o600))
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "state"))
	t.Chdir(dir)
	cfg, ds := schema.Load(".", schema.Options{})
	if in.Config = cfg; ds.HasErrors() {
		t.Fatal(ds)
	}
	repo, err := repository.Open(t.Context(), repository.Options{Name: "local", URL: "file://" + dir + "/backups", Cluster: "prod", Plaintext: true})
	must(err)
	defer repo.Close()
	for _, s := range history {
		b := in.State.Repositories[0].Backups[0]
		b.TakenAt, b.Epoch, b.ParentEpoch = in.Now.Add(-time.Duration(s.age)*time.Hour), epochOf(in.Now, s.epoch), epochOf(in.Now, s.parent)
		b.ID = b.TakenAt.Format(state.IDTime) + "-0a1b2c"
		if s.elsewhere {
			b.Address, b.Raft.Members = "10.9.9.9", nil
		}
		if s.spoil != nil {
			s.spoil(&b)
		}
		w, err := repo.Create(t.Context(), b.ID)
		must(err)
		var archive bytes.Buffer // of one file, which is named by the backup's ID
		files := tar.NewWriter(&archive)
		must(errors.Join(files.WriteHeader(&tar.Header{Name: b.ID}), files.Close()))
		_, err = w.Put(t.Context(), "swarm.tar", bytes.NewReader(archive.Bytes()), nil)
		must(err)
		o, err := w.Put(t.Context(), state.DataArchive(state.DataVolume, "web"), bytes.NewReader(archive.Bytes()), nil)
		must(err)
		b.Data = []state.BackupData{{Kind: state.DataVolume, Name: "web", Object: o.Name, Files: 1, Bytes: 1}}
		must(w.Commit(t.Context(), b))
		ids = append(ids, b.ID)
	}
	in.Only = []string{plan.PartSwarm}
	in.State.ObservedAt = in.Now
	in.State.Repositories[0].Backups, err = repo.List(t.Context())
	must(err)
	return in, ids
}
