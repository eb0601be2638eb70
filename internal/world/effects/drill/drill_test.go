package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// TestAnEngineThatNobodyCouldAskSaysNothingOfTheBackup: the second engine runs, and requeen's helper, which leads
// to its socket where the login is not root, is for another machine.
func TestAnEngineThatNobodyCouldAskSaysNothingOfTheBackup(t *testing.T) {
	bin := t.TempDir()
	for name, script := range map[string]string{
		"id": "echo 0", "sudo": `shift 2; exec "$@"`, "dockerd": "exit 1",
		"systemctl":   `[ "$1" != -q ]`, // no engine's process, no other drill
		"systemd-run": "echo up; exec cat >/dev/null",
	} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	helper := filepath.Join(t.TempDir(), "requeen")
	if err := os.WriteFile(helper, []byte("of another system"), 0o755); err != nil {
		t.Fatal(err)
	}
	pool, err := host.NewPool([]ssh.Target{{Name: "w1", Local: true, Become: "sudo"}}, host.Options{HelperPathList: helper})
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	h, _ := pool.Host("w1")
	_, err = boots(t.Context(), h, "docker.service", t.TempDir(), func(context.Context, *engine.Client) (bool, error) { return true, nil })
	var bad *unbootable
	if errors.As(err, &bad) || !errors.As(err, new(*host.HelperError)) {
		t.Errorf("the backup is called bad: %v", err)
	}
}

// TestACAOutsideCantBeAskedInADrill: an engine without a network makes the cluster, and takes no settings for it.
func TestACAOutsideCantBeAskedInADrill(t *testing.T) {
	c := mockEngine(t, func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "init":
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"message":"error updating cluster settings: rpc error: code = InvalidArgument desc = there must be at least one valid, reachable external CA corresponding to the current CA certificate"}`)
		case "nodes":
			_, _ = io.WriteString(w, `[{"ID":"n1","ManagerStatus":{"Leader":true,"Reachability":"reachable","Addr":"127.0.0.1:2377"}}]`)
		}
	})
	if err := leads(t.Context(), c); err != nil {
		t.Errorf("the cluster leads, and its backup is called bad: %v", err)
	}
}

// TestAComparisonThatWasCutSaysNothingOfTheBackup: the second engine is ended while it lists what it holds.
func TestAComparisonThatWasCutSaysNothingOfTheBackup(t *testing.T) {
	c := mockEngine(t, func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "info":
			_, _ = io.WriteString(w, `{"ServerVersion":"28.5.2"}`)
		case "nodes":
			_, _ = io.WriteString(w, `[{"ID":"n1"}]`)
		case "services":
			panic(http.ErrAbortHandler) // the connection breaks
		}
	})
	var d state.Drill
	if err := compared(t.Context(), c, state.Inventory{Services: []string{"s1"}}, &d); err == nil || d.Problem != "" {
		t.Errorf("the backup is called bad: %q, %v", d.Problem, err)
	}
}

// mockEngine is a client of an engine that answers so.
func mockEngine(t *testing.T, answer http.HandlerFunc) *engine.Client {
	t.Helper()
	dir, err := os.MkdirTemp("", "rq") // t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	listener, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		w.Header().Set("Content-Type", "application/json")
		answer(w, r)
	}))
	server.Listener = listener
	server.Start()
	t.Cleanup(server.Close)
	c, err := engine.New(func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", listener.Addr().String())
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// TestAHostThatHangsKeepsNoBackup: it takes the login, and answers nothing. The backup is stored without its
// drill, and says so.
func TestAHostThatHangsKeepsNoBackup(t *testing.T) {
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "sudo"), []byte("#!/bin/sh\nexec sleep 60\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	pool, err := host.NewPool([]ssh.Target{{Name: "w1", Local: true, Become: "sudo"}}, host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	var b state.Backup
	err = newEffects(reach.Options{Pool: pool, Now: time.Now}).Drilled(t.Context(), 200*time.Millisecond, swarmcopy.SwarmDirectoryCopy{ExtractedDir: t.TempDir()}, nil,
		ports.StoreRequest{Drill: "w1"}, &b, func(ports.StoreProgress) {})
	if err != nil || len(b.Suspect) > 0 || b.Checked == nil || b.Checked.Drill.Untried != "the drill did not end within 200ms" {
		t.Errorf("%v, suspect %q, %+v", err, b.Suspect, b.Checked)
	}
}

// TestWhoIsNoJudge: an older engine may not know what a newer one wrote, and none can renew a certificate in a drill
// whose CA is elsewhere. What boots all the same is whole.
func TestWhoIsNoJudge(t *testing.T) {
	for _, c := range []struct {
		made, engine, problem string
		notRenewed            error
		judges                bool
	}{
		{"28.5.2", "20.10.24", "the engine made no cluster of it", nil, false},
		{"28.5.2", "20.10.24", "", nil, true},
		{"20.10.24", "28.5.2", "service s1 is not there", nil, true},
		{"28.5.2", "28.5.1", "service s1 is not there", nil, true},
		{"", "28.5.2", "service s1 is not there", nil, true},
		{"28.5.2", "28.5.2", "the engine made no cluster of it", raftdir.ErrExternalCA, false},
		{"28.5.2", "28.5.2", "", raftdir.ErrExternalCA, true},
	} {
		d := state.Drill{Node: "w1", EngineVersion: c.engine, Problem: c.problem}
		if err := noJudge(&d, c.made, c.notRenewed); (err == nil) != c.judges || (d.Problem == c.problem) != c.judges {
			t.Errorf("%s of a backup of %s: %q, %v", c.engine, c.made, d.Problem, err)
		}
	}
}

// TestADrillOfADamagedBackupSpeaksAgainstIt: else it would count on as one that can be restored. Where somebody
// removes it meanwhile, nothing is said of it.
func TestADrillOfADamagedBackupSpeaksAgainstIt(t *testing.T) {
	declared, dir, ids := effectstest.NewRepositoryWithBackups(t, 1)
	room := newEffects(declared)
	room.Reach.ConfiguredUnlockKey = func() (string, bool) { return "", false }
	object := filepath.Join(dir, ids[0], "swarm.tar.zst")
	data, err := os.ReadFile(object)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)-1] ^= 1
	if err := os.WriteFile(object, data, 0o600); err != nil {
		t.Fatal(err)
	}
	b := state.Backup{ID: ids[0]}
	if d, err := room.Drill(t.Context(), b, "local", "w1", nil, func(ports.StoreProgress) {}); err != nil || !d.Damaged || !strings.Contains(d.Problem, "damaged") || d.Node != "w1" {
		t.Errorf("%+v, %v", d, err)
	}
	removes := func(p ports.StoreProgress) {
		if p.Bytes > 0 {
			_ = os.RemoveAll(filepath.Join(dir, ids[0]))
		}
	}
	if d, err := room.Drill(t.Context(), b, "local", "w1", nil, removes); err == nil || d.Problem != "" {
		t.Errorf("of a backup that was removed: %+v, %v", d, err)
	}
}

// TestHowADrillEndsTakesNothingBack: the line is lost, or somebody stops the unit, once everything was compared. An
// engine that gives up by itself then is another matter.
func TestHowADrillEndsTakesNothingBack(t *testing.T) {
	lost, gaveUp := errors.New("the connection was lost"), fmt.Errorf("%w: panic", host.ErrDrillEnded)
	for _, c := range []struct {
		given, whole    bool
		err, ended      error
		fails, speaksOf bool // of the drill, and of the backup
	}{
		{given: true, whole: true},
		{given: true, whole: true, ended: lost},
		{given: true, whole: true, ended: gaveUp, fails: true},
		{given: true, ended: lost, fails: true}, // something was not there, perhaps since the engine was being ended
		{given: true, err: lost, ended: gaveUp, fails: true, speaksOf: true},
		{err: lost, ended: gaveUp, fails: true},
	} {
		err := drillVerdict(c.given, c.whole, c.err, c.ended)
		if (err != nil) != c.fails || errors.As(err, new(*unbootable)) != c.speaksOf {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func newEffects(o reach.Options) *Effects {
	r := reach.New(o)
	keys := &keyring.Ring{Reach: r}
	return &Effects{Reach: r, Keys: keys, Contents: &contents.Reader{Reach: r, Keys: keys}}
}

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}
