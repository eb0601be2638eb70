//go:build lab

package scenario

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// program is the requeen under test, built once with the test hooks of the tag
// lab.
var program string

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(func() int {
		if program = os.Getenv(programVariable); program != "" {
			return m.Run()
		}
		dir, err := os.MkdirTemp("", "requeen-scenario")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		program = filepath.Join(dir, "requeen")
		const script = `digests=$(../../packaging/host-programs.sh "${0%/*}" "linux-$(go env GOARCH)") &&
			CGO_ENABLED=0 go build -tags lab -ldflags "-s -w $digests" -o "$0" github.com/requeen/requeen/cmd/requeen`
		if out, err := exec.Command("sh", "-c", script, program).CombinedOutput(); err != nil {
			fmt.Fprintf(os.Stderr, "building requeen: %v\n%s", err, out)
			return 1
		}
		_ = os.Unsetenv("GOGC") // it is meant for the compiler
		flag.Parse()
		switch {
		case *scenarios != "":
			return runScenarios(strings.Split(*scenarios, ","), *labs)
		case selectsTests():
			return m.Run()
		}
		return runLanes()
	}())
}

// swarm is a lab with a configuration directory of the test's own.
type swarm struct {
	t        *testing.T
	ctx      context.Context
	lab      *lab.Lab
	members  []string // the managers
	dir      string   // the configuration
	journal  string
	autolock bool
	altered  bool // a node is not as it was, and only Reset puts it back
	env      []string
	program  string // runs in place of the one under test
}

// newSwarm makes a swarm and takes it away at the end of the test.
func newSwarm(t *testing.T, o lab.Options) *swarm {
	t.Helper()
	seed.Report(t)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	if end, ok := t.Deadline(); ok { // so that what hangs is told of, and the lab is taken away
		ctx, cancel = context.WithDeadline(ctx, end.Add(-2*time.Minute))
		t.Cleanup(cancel)
	}
	o.Install, o.CheapSSH = true, true
	const longestName = 8
	suffix := os.Getenv("RQ_LAB_SUFFIX") // so that two runs of one test can go side by side
	o.Name = o.Name[:min(len(o.Name), longestName-len(suffix))] + suffix
	_, err := lab.Down(ctx, o.Name, func(string) {}) // of a run that was killed
	must(t, err)
	begin := time.Now()
	l, err := lab.Up(ctx, o, func(line string) {})
	if err != nil {
		t.Fatalf("the lab can't be made: %v", err)
	}
	t.Logf("lab %s (%s, %d managers) is up after %.1f s", o.Name, o.Suite, o.Managers, time.Since(begin).Seconds())
	t.Cleanup(func() {
		if _, err := lab.Down(context.Background(), o.Name, func(string) {}); err != nil {
			t.Errorf("the lab is not wholly gone: %v", err)
		}
	})
	t.Cleanup(func() { enginesSay(t, l) })
	if err := l.WaitServices(ctx, "m1"); err != nil {
		t.Fatal(err)
	}
	s := &swarm{t: t, ctx: ctx, lab: l, autolock: o.Autolock}
	for i := range o.Managers {
		s.members = append(s.members, fmt.Sprintf("m%d", i+1))
	}
	s.fresh(t)
	return s
}

const engineWords = `
	systemctl show docker -p ActiveState,SubState,ActiveEnterTimestamp | tr '\n' ' '; echo
	journalctl -u docker -o cat --no-pager >/run/engine-words
	grep -iE 'raft|leader|demot' /run/engine-words | cut -c1-300 | tail -7
	grep -E 'level=(error|fatal)|^docker.service|systemd' /run/engine-words | grep -vE 'kernel parameter|bridge default vlan|ipvs' | cut -c1-300 | tail -12
	grep -m1 -A10 -E '^(panic|fatal error): ' /run/engine-words || true`

// enginesSay tells of a test that failed what the engines said of their raft last, what they
// complained of, and whether their units are up.
func enginesSay(t *testing.T, l *lab.Lab) {
	if !t.Failed() {
		return
	}
	nodes, err := l.Nodes()
	if err != nil {
		t.Error(err)
	}
	for _, n := range nodes {
		out, err := l.Run(context.Background(), n.Name, engineWords)
		t.Logf("%s's engine (%v):\n%s", n.Name, err, out)
	}
}

// fresh gives the swarm an empty repository, an empty journal and the lab's
// configuration, and makes t the test that it speaks to.
func (s *swarm) fresh(t *testing.T) *swarm {
	t.Helper()
	s.t = t
	s.dir = t.TempDir()
	s.journal = filepath.Join(s.dir, "journals")
	config, err := os.ReadFile(filepath.Join(s.lab.Dir(), "lab.rq.hcl"))
	must(t, err)
	text := strings.ReplaceAll(string(config), "file://"+filepath.Join(s.lab.Dir(), "repository"), "file://"+s.repository())
	s.configure(text)
	if s.autolock {
		key, err := s.lab.UnlockKey()
		must(t, err)
		must(t, os.WriteFile(filepath.Join(s.dir, "unlock-key"), []byte(key+"\n"), 0o600))
	}
	s.env = append(os.Environ(), "RQ_SSH_CONFIG="+s.lab.SSHConfig(), "XDG_STATE_HOME="+s.journal, "NO_COLOR=1")
	return s
}

func (s *swarm) repository() string { return filepath.Join(s.dir, "repository") }

// configure replaces the configuration.
func (s *swarm) configure(text string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.dir, "lab.rq.hcl"), []byte(text), 0o600))
}

// edit changes the configuration; old must be there.
func (s *swarm) edit(old, new string) {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
	must(s.t, err)
	if !strings.Contains(string(text), old) {
		s.t.Fatalf("the configuration has no %q:\n%s", old, text)
	}
	s.configure(strings.ReplaceAll(string(text), old, new))
}

// result is what a person saw of a command.
type result struct {
	status         int
	stdout, stderr string
}

func (r result) both() string { return r.stdout + r.stderr }

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// hasText reports whether an output has a text, wherever its lines are wrapped.
func hasText(output, text string) bool { return strings.Contains(oneLine(output), oneLine(text)) }

func (s *swarm) command(env []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.ctx, cmp.Or(s.program, program), args...)
	cmd.Dir = s.dir
	cmd.Env = append(append([]string{}, s.env...), env...)
	return cmd
}

// run runs requeen to its end.
func (s *swarm) run(args ...string) result { return s.runWith(nil, args...) }

func (s *swarm) runWith(env []string, args ...string) result {
	s.t.Helper()
	asking, compare := s.margins(args)
	defer compare()
	var out, errOut bytes.Buffer
	cmd := s.command(append(asking, env...), args...)
	cmd.Stdout, cmd.Stderr = &out, &errOut
	begin := time.Now()
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		s.t.Fatalf("requeen %s: %v", strings.Join(args, " "), err)
	}
	r := result{cmd.ProcessState.ExitCode(), out.String(), errOut.String()}
	s.t.Logf("$ requeen %s   # exit %d after %.1f s\n%s%s", strings.Join(args, " "), r.status, time.Since(begin).Seconds(), r.stdout, r.stderr)
	return r
}

// stepsStatus is the exit status, but 0 for an apply that has done its steps, and fails only for goals that its plan
// has named as not reached. Many scenarios leave a lost node declared. The month judges by the exit status itself.
func (r result) stepsStatus() int {
	failures, unreached := strings.Count("\n"+r.stderr, "\nError: "), strings.Count(oneLine(r.stderr), operation.GoalUnreachedAfterStepsMessage)
	isOfServices := hasText(r.stdout, "Not as planned:") || strings.Contains(r.stderr, diag.ServiceWaits) || strings.Contains(r.stderr, diag.DataStayBehind)
	if r.status == 1 && unreached > 0 && unreached == failures && !isOfServices {
		return 0
	}
	return r.status
}

// does runs requeen and expects its steps to succeed.
func (s *swarm) does(args ...string) result {
	s.t.Helper()
	r := s.run(args...)
	if r.stepsStatus() != 0 {
		s.t.Fatalf("requeen %s: exit %d\n%s", strings.Join(args, " "), r.status, r.both())
	}
	return r
}

// refuses runs requeen and expects exit status 1 and all of the words.
func (s *swarm) refuses(words []string, args ...string) result {
	s.t.Helper()
	r := s.run(args...)
	if r.status != 1 {
		s.t.Fatalf("requeen %s: exit %d, want 1\n%s", strings.Join(args, " "), r.status, r.both())
	}
	for _, w := range words {
		if !strings.Contains(strings.Join(strings.Fields(r.both()), " "), w) {
			s.t.Errorf("requeen %s does not say %q:\n%s", strings.Join(args, " "), w, r.both())
		}
	}
	return r
}

// insists repeats a change that the swarm refuses for a moment ("update out of sequence"),
// as it does when it changes the same node or service itself just then.
const insists = `docker() {
	case $2 in update|scale) ;; *) command docker "$@"; return ;; esac
	for try in 1 2 3 4 5 6 7 8 9; do command docker "$@" && return; done
	return 1
}
`

// on runs a script on a node.
func (s *swarm) on(node, script string) string {
	s.t.Helper()
	out, err := s.lab.Run(s.ctx, node, insists+script)
	if err != nil {
		s.t.Fatalf("%s: %v", node, err)
	}
	return strings.TrimSpace(out)
}

// managers is the swarm's account of its managers, hostname to reachability;
// the leader's is "leader".
func (s *swarm) managers(from string) (map[string]string, error) {
	out, err := s.lab.Run(s.ctx, from, `timeout 10 docker node ls --filter role=manager --format '{{.Hostname}} {{.ManagerStatus}}'`)
	if err != nil {
		return nil, err
	}
	list := map[string]string{}
	for _, line := range strings.Split(strings.TrimSpace(out), "\n") {
		if f := strings.Fields(line); len(f) >= 2 {
			list[f[0]] = strings.ToLower(f[1])
		}
	}
	return list, nil
}

// leader is the leading manager's name.
func (s *swarm) leader() string {
	s.t.Helper()
	leader := ""
	s.eventually(2*time.Minute, "a leader", func() (bool, error) {
		for _, node := range s.members {
			list, err := s.managers(node)
			if err != nil {
				continue
			}
			for name, word := range list {
				if word == "leader" {
					leader = name
					return true, nil
				}
			}
		}
		return false, nil
	})
	return leader
}

// eventually waits for a condition.
func (s *swarm) eventually(timeout time.Duration, what string, cond func() (bool, error)) {
	s.t.Helper()
	if err := lab.WaitFor(s.ctx, timeout, what, cond); err != nil {
		s.t.Fatal(err)
	}
}

// allBack waits until every manager is reachable to the others.
func (s *swarm) allBack() {
	s.t.Helper()
	s.eventually(3*time.Minute, "all managers reachable", func() (bool, error) {
		up := 0
		for _, from := range s.members {
			list, err := s.managers(from)
			if err != nil || len(list) != len(s.members) {
				return false, nil
			}
			for _, word := range list {
				if word == "leader" || word == "reachable" {
					up++
				}
			}
		}
		return up == len(s.members)*len(s.members), nil
	})
}

// nothingLeft says that no copy, timer, unit, key or lock of a run is left.
func (s *swarm) nothingLeft() {
	s.t.Helper()
	for _, node := range s.members {
		out := s.on(node, `
			ls -A /var/lib/requeen/runs 2>/dev/null
			ls -A /run/requeen 2>/dev/null
			ls -A /run/systemd/transient 2>/dev/null | grep -e requeen-backup -e requeen-rescue
			systemctl list-units --all --no-legend --plain 'requeen-backup-*' 'requeen-rescue-*'
			true`)
		if out != "" {
			s.t.Errorf("%s: a run left:\n%s", node, out)
		}
	}
	// What is kept of a released lock is its number, so that numbers only rise. A write
	// that a kill cut short is swept once it is old.
	locks, _ := filepath.Glob(filepath.Join(s.repository(), "*", "lock", "*[^d]"))
	locks = slices.DeleteFunc(locks, func(name string) bool { return strings.HasSuffix(name, ".tmp") })
	if len(locks) != 0 {
		s.t.Errorf("a run left locks: %v", locks)
	}
	s.plaintextGoes()
}

// backup is what backup list -json says of a backup.
type backup struct {
	ID     string `json:"id"`
	Backup string `json:"backup"`
	Node   string `json:"node"`
	NodeID string `json:"node_id"`
	Kind   string `json:"kind"`
	Undoes string `json:"undoes"`
	Raft   struct {
		Term, Index uint64
		Objects     struct{ Services, Secrets, Configs, Networks, Nodes int }
	} `json:"raft"`
	Autolocked bool   `json:"autolocked"`
	Verified   string `json:"verified"`
	Problem    *struct{ Text string }
	Stored     []struct {
		Name     string
		Size     int64
		Snapshot struct {
			ID    string
			Added int64
		}
	}
	Data []struct {
		Kind, Name string
		Missing    bool
	}
}

// backups are the backups in the repository, newest first.
func (s *swarm) backups() []backup {
	s.t.Helper()
	var repositories []struct{ Backups []backup }
	must(s.t, json.Unmarshal([]byte(s.does("backup", "list", "-json").stdout), &repositories))
	if len(repositories) != 1 {
		s.t.Fatalf("%d repositories are listed", len(repositories))
	}
	return slices.DeleteFunc(repositories[0].Backups, func(b backup) bool { return b.Undoes != "" }) // latest is no undo
}

// oneVerifiedBackup says that exactly one backup is there, verified and whole.
func (s *swarm) oneVerifiedBackup() backup {
	s.t.Helper()
	list := s.backups()
	if len(list) != 1 || list[0].Verified != "raft" || list[0].Problem != nil {
		s.t.Fatalf("want one verified backup, have %+v", list)
	}
	entries, err := os.ReadDir(filepath.Join(s.repository(), s.lab.Name()))
	must(s.t, err)
	for _, e := range entries {
		if !slices.Contains([]string{list[0].ID, "lock", "absent", "opened"}, e.Name()) {
			s.t.Errorf("the repository holds %s beside the backup", e.Name())
		}
	}
	return list[0]
}

// nothingToDo says that the next plan is empty.
func (s *swarm) nothingToDo() {
	s.t.Helper()
	if r := s.run("plan", "-detailed-exitcode"); r.status != 0 {
		s.t.Errorf("the next plan is not empty: exit %d", r.status)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
