//go:build lab && torture

package scenario

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// notesVolume is a volume that backups may be made without, with few backups kept and a
// hook that leaves what it is told.
func notesVolume(node string) string {
	return `
  volume "notes" {
    node     = "` + node + `"
    on_error = "continue"
  }
  keep {
    last = 1
  }
  on_success = ["sh", "-c", "cat >event.json"]
`
}

// nodeIsGoneForNights has nights pass after the node of a volume has died. They keep the one
// backup which holds the volume, and everybody is told.
func (o *others) nodeIsGoneForNights() {
	o.withoutW2()
	o.keepsAlso(notesVolume("w2"))
	holds := o.backups()[0].ID
	for range 3 {
		o.aDayPasses()
		r := o.does("backup", "run", "state")
		if words := strings.Join(strings.Fields(r.stdout), " "); !strings.Contains(words, "was made without volume.notes on w2") || !strings.Contains(words, holds) {
			o.t.Errorf("the run does not end with what is missing, and where it is")
		}
		if e := o.event(); len(e.Missing) != 1 || e.Missing[0].Source != "volume.notes" || e.Missing[0].LastBackup != holds || e.Missing[0].Reason == "" {
			o.t.Errorf("the hook is told that %+v is missing, want volume.notes, last in %s", e.Missing, holds)
		}
	}
	// The last but one stays too, since a plan of the last hour may restore it.
	if list := o.backups(); len(list) != 3 || list[2].ID != holds {
		o.t.Errorf("want the last two backups and %s, have %+v", holds, list)
	}
	o.refuses([]string{"RQ285", "volume.notes", holds}, "plan")
	if r := o.run("status"); r.status == 0 || !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), "volume.notes is not backed up: w2 can't be reached") {
		o.t.Errorf("status does not name the volume: exit %d", r.status)
	}

	// Without on_error = "continue" no backup is made, and apply tells that to who is on call.
	onCall := strings.NewReplacer("continue", "fail", "on_success", "on_failure").Replace(notesVolume("w2"))
	o.edit(notesVolume("w2"), onCall)
	o.aDayPasses()
	o.refuses([]string{"volume.notes"}, "apply", "-auto-approve")
	if e := o.event(); e.Event != "backup.failed" || !strings.Contains(e.Error, "volume.notes") {
		o.t.Errorf("the hook is told %+v", e)
	}
	o.edit(onCall, notesVolume("w2"))

	// The node never comes back: its volume moves to another one.
	o.edit(notesVolume("w2"), notesVolume("w1"))
	p := o.planFile("notes.plan", "-restore=latest", "-only=volume.notes")
	o.does("apply", "-digest", p.Digest, "notes.plan")
	if out := o.on("w1", "cat /var/lib/docker/volumes/notes/_data/page"); out != "precious" {
		o.t.Errorf("the volume holds %q on w1", out)
	}
	o.does("apply", "-auto-approve") // it can be read again, and a backup is due for it
	if e := o.event(); len(e.Missing) > 0 {
		o.t.Errorf("the volume is on w1, and the hook is told that %+v is missing", e.Missing)
	}
}

// told is what a hook was told last.
type told struct {
	Event, Error string
	Missing      []struct {
		Source, Reason string
		LastBackup     string `json:"last_backup"`
	}
}

func (s *swarm) event() (e told) {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "event.json"))
	must(s.t, err)
	must(s.t, json.Unmarshal(text, &e))
	return e
}

// aDayPasses makes every backup a day and an hour older.
func (s *swarm) aDayPasses() {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.repository(), s.lab.Name(), "2*", "manifest.json"))
	must(s.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(s.t, err)
		manifest := map[string]any{}
		numbers := json.NewDecoder(bytes.NewReader(text))
		numbers.UseNumber()
		must(s.t, numbers.Decode(&manifest))
		for _, name := range []string{"taken_at", "uploaded_at"} {
			at, err := time.Parse(time.RFC3339, manifest[name].(string))
			must(s.t, err)
			manifest[name] = at.Add(-25 * time.Hour)
		}
		text, err = json.Marshal(manifest)
		must(s.t, err)
		must(s.t, os.WriteFile(file, text, 0o600))
	}
}
