//go:build lab

package scenario

import (
	"bytes"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/pages"
)

// TestBreakIn loses every object of a protected bucket and the only host, and types the manual's two commands.
// Its lab first serves the test of every storage.
func TestBreakIn(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "brk", Suite: "sid", Managers: 1}), manager: "m1"}
	s.usesEveryStorage()
	must(t, s.lab.DeployPanel(s.ctx, func(line string) { t.Log(line) }))
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	notes, err := s.lab.WaitPanel(s.ctx, "m1", lab.PanelRows)
	must(t, err)
	here, err := s.lab.Operator()
	must(t, err)
	protected, home := objectstore.StartProtected(t, here), t.TempDir()
	bucket := openBucket(t, protected)
	phone, _ := phoneAt(t, here)
	alertURL, heartbeatURL := "ntfy://"+phone+"/swarm?scheme=http", "http://"+phone+heartbeatPath
	s.env = append(append(s.env, "ALERT_URL="+alertURL, "HEARTBEAT_URL="+heartbeatURL), objectstore.ServerKey.Env()...)
	const withoutDrills = `sed -i "/^  drill {/,/^  }/d" cluster.rq.hcl; ` // they would take five minutes
	s.typesBlock("../README.md", "first hour", 4, home, "ntfy://ntfy.sh/YOUR-TOPIC", "'"+alertURL+"'", "s3://YOUR-BUCKET/swarm", "'"+protected.URL()+"'",
		readmeHeartbeatURL, heartbeatURL,
		"AWS_ACCESS_KEY_ID=… AWS_SECRET_ACCESS_KEY=…", "", "root@m1", "root@"+s.address("m1"), "requeen apply", withoutDrills+"requeen apply -auto-approve")

	// The nights
	first := s.backups()[0].ID
	for night := range 3 {
		if night == 2 {
			s.on("m1", "echo x | docker config create planted -")
		}
		bucket.ageBackups()
		s.passesNight("m1")
	}
	kept := s.backups()
	if len(kept) < 2 || kept[len(kept)-1].ID == first {
		t.Errorf("the nights have not pruned the first backup, or have kept no older one: %+v", kept)
	}
	bucket.ruin()

	// The run after the loss
	t.Log(s.on("m1", startNight+"; "+nightLog))
	if b := s.backups()[0]; b.ID <= kept[0].ID || b.Problem != nil {
		t.Errorf("the run after the loss has made no backup: %+v", b)
	}
	s.prints(s.run("status"), "RQ189", "-as-of")
	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(t, os.RemoveAll(s.journal))
	server, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(t, err)

	lost := time.Now()
	advice := s.does("backup", "list").both()
	found := regexp.MustCompile(`requeen backup list -as-of=(\S+)`).FindStringSubmatch(oneLine(advice))
	if found == nil {
		t.Fatal("backup list suggests no time")
	}
	asOf := "-as-of=" + found[1]
	s.prints(s.does("backup", "verify", asOf, "-read-all", "latest"), kept[0].ID)
	s.prints(s.does("backup", "diff", asOf, kept[1].ID, "latest"), "planted")
	s.typesBlock("how-to/break-in.md", "worst day", 2, home, "s3://YOUR-BUCKET/swarm", "'"+protected.URL()+"'", "10.0.0.21", server.Address,
		"2026-03-10T03:00:41Z", found[1], "prod apply", "prod apply -auto-approve -approve=RQ121,RQ125")
	if have, err := s.lab.WaitPanel(s.ctx, server.Name, lab.PanelRows); err != nil || have != notes {
		t.Errorf("the notes were %q and are %q: %v", notes, have, err)
	}
	before, since := bucket.versionsAround(lost)
	if path.Base(since[0].Key) != "requeen-retired" {
		t.Errorf("%s was changed before the recovery had ended", since[0].Key)
	}

	s.dir, s.manager = filepath.Join(s.dir, "prod"), server.Name
	s.does("apply", "-backup", "-approve=RQ189", "-auto-approve")
	recovered := s.backups()[0].ID
	bucket.ageBackups()
	s.passesNight(server.Name)
	var newest state.Backup
	must(t, json.Unmarshal([]byte(s.does("backup", "show", "-json", "latest").stdout), &newest))
	if newest.ID <= recovered || !slices.ContainsFunc(newest.Stored, state.StoredObject.InRestic) {
		t.Fatalf("the new host's night has stored no data: %+v", newest)
	}
	for _, o := range newest.Stored {
		withPassword := strings.TrimSuffix(o.Snapshot.Repository, path.Ext(o.Snapshot.Repository))
		if o.InRestic() && slices.ContainsFunc(before, func(v store.Version) bool { return strings.Contains(v.Key, withPassword) }) {
			t.Errorf("%s has a password that the old host knew", o.Snapshot.Repository)
		}
	}
	s.does("backup", "verify", "-read-all", newest.ID)
	if !torture() {
		return
	}

	// A saved plan remembers its time, and says that no backup can undo it.
	s.prints(s.applies(0, asOf, "-restore="+kept[0].ID, "-only=application.notes"), "Apply complete")
	s.refuses([]string{"nothing to restore"}, "apply", asOf)
	remove := []string{"backup", "remove", "-auto-approve"}
	for _, b := range s.backups() {
		if b.Problem != nil {
			remove = append(remove, b.ID)
		}
	}
	s.does(remove...)
	s.does("status")
}

const nightLog = `journalctl --sync; journalctl -o cat -n 40 -u 'requeen-schedule-*'`

// passesNight runs a host's schedule, and expects success.
func (s *shop) passesNight(node string) {
	s.t.Helper()
	if _, err := s.lab.Run(s.ctx, node, startNight); err != nil {
		s.t.Errorf("the scheduled run has failed:\n%s", s.on(node, nightLog))
	}
}

// serverBucket is a bucket as the server's key reaches it.
type serverBucket struct {
	store.Store
	t *testing.T
}

func openBucket(t *testing.T, p objectstore.Protected) serverBucket {
	t.Helper()
	for _, variable := range objectstore.ServerKey.Env() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	u, err := url.Parse(p.URL())
	must(t, err)
	return serverBucket{s3.Open(store.Options{URL: u}), t}
}

func (b serverBucket) objects() []store.Object {
	objects, err := b.List(b.t.Context(), "")
	must(b.t, err)
	return objects
}

// ageBackups moves recent backups one day back. The next run is due then, and finds several backups of one day.
func (b serverBucket) ageBackups() {
	times := regexp.MustCompile(`"(taken|uploaded|verified)_at": ?"[-0-9]{10}T[:0-9]{8}`)
	for _, o := range b.objects() {
		if path.Base(o.Key) != "manifest.json" {
			continue
		}
		text, err := store.ReadAll(b.t.Context(), b, o.Key, o.Size)
		must(b.t, err)
		aged := times.ReplaceAllFunc(text, func(found []byte) []byte {
			const layout = "2006-01-02T15:04:05"
			name := slices.Clone(found[:len(found)-len(layout)])
			if at, err := time.Parse(layout, string(found[len(name):])); err == nil && time.Since(at).Abs() < time.Hour {
				return at.AddDate(0, 0, -1).AppendFormat(name, layout)
			}
			return found
		})
		if !bytes.Equal(aged, text) {
			must(b.t, store.WriteAll(b.t.Context(), b, o.Key, aged))
		}
	}
}

// ruin deletes every second object of each kind, and overwrites the others with as many bytes of garbage.
func (b serverBucket) ruin() {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) // -as-of counts whole seconds
	numbers, seen := regexp.MustCompile(`[0-9a-f]+`), map[string]int{}
	for _, o := range b.objects() {
		kind := numbers.ReplaceAllString(o.Key, "")
		if seen[kind]++; seen[kind]%2 == 0 {
			must(b.t, b.Remove(b.t.Context(), o.Key))
		} else {
			must(b.t, store.WriteAll(b.t.Context(), b, o.Key, bytes.Repeat([]byte("?"), int(o.Size))))
		}
	}
	must(b.t, store.WriteAll(b.t.Context(), b, ".requeen", []byte("?")))
}

// versionsAround returns the changes before a time, and those since then in their order.
func (b serverBucket) versionsAround(at time.Time) (before, since []store.Version) {
	versioned, _ := store.As[store.Versioned](b.Store)
	all, err := versioned.Versions(b.t.Context(), "")
	must(b.t, err)
	for _, versions := range all {
		for _, v := range versions {
			if v.Modified.Before(at) {
				before = append(before, v)
			} else {
				since = append(since, v)
			}
		}
	}
	slices.SortFunc(since, func(a, b store.Version) int { return a.Modified.Compare(b.Modified) })
	return before, since
}

// typesBlock runs a marked block of the manual in one shell, with pairs of placeholders and their values.
func (s *shop) typesBlock(file, mark string, commands int, home string, placeholders ...string) {
	s.t.Helper()
	page, err := pages.Read("../../../docs/" + file)
	must(s.t, err)
	block, err := page.Marked(mark)
	must(s.t, err)
	script := strings.TrimSpace(strings.ReplaceAll(block.Text, "\\\n", ""))
	if have := strings.Count(script, "\n") + 1; have != commands {
		s.t.Errorf("%s has %d commands, want %d", file, have, commands)
	}
	shell := exec.CommandContext(s.ctx, "bash", "-evc", strings.NewReplacer(placeholders...).Replace(script))
	shell.Dir, shell.Env = s.dir, slices.Concat(s.env, []string{"HOME=" + home, "PATH=" + filepath.Dir(program) + ":" + os.Getenv("PATH")})
	out, err := shell.CombinedOutput()
	s.t.Logf("%s", out)
	must(s.t, err)
}
