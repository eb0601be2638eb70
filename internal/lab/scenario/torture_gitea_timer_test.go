//go:build lab && torture

package scenario

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/lab"
)

// ciPass is one run of a service that init -ci has written. The test starts its commands in place of systemd.
type ciPass struct {
	team    *team
	service string
	// flags and environ are added to those of the service.
	flags, environ []string

	logPath string
	process *os.Process
	done    chan struct{}
	err     error // of requeen, once done is closed
}

func (m *team) pass() *ciPass     { return &ciPass{team: m, service: "requeen-prod.service"} }
func (m *team) dailyJob() *ciPass { return &ciPass{team: m, service: "requeen-prod-drift.service"} }

func (m *team) manualJob(request, digest string) *ciPass {
	p := m.pass()
	p.flags, p.environ = []string{"-manual"}, []string{"REQUEEN_REQUEST=" + request, "REQUEEN_DIGEST=" + digest}
	return p
}

var unitCommandPattern = regexp.MustCompile(`(?m)^ExecStart(?:Pre)?=-?(.*)$`)

// start runs the service as it was installed. Its home directory is empty, so it has no journal.
func (p *ciPass) start() {
	m, t := p.team, p.team.t
	stateDir, home := filepath.Join(m.root, "timer"), t.TempDir()
	must(t, os.MkdirAll(stateDir, 0o700))
	environ := append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}, p.environ...)
	for name := range strings.FieldsSeq(m.read(m.root, "variables")) {
		environ = append(environ, name+"="+m.secret(name))
	}
	var cmd *exec.Cmd
	for _, line := range unitCommandPattern.FindAllStringSubmatch(m.read(m.root, "units", p.service), -1) {
		if cmd != nil {
			mustOutput(t, cmd)
		}
		args := strings.Fields(os.Expand(line[1], m.secret))
		if args[0] == "requeen" {
			args = slices.Concat([]string{program}, args[1:], p.flags)
		}
		cmd = exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = stateDir, environ
	}
	if cmd == nil {
		t.Fatalf("%s has no command", p.service)
	}
	p.logPath, p.done = filepath.Join(home, "log"), make(chan struct{})
	log, err := os.Create(p.logPath)
	must(t, err)
	cmd.Stdout, cmd.Stderr = log, log
	must(t, cmd.Start())
	p.process = cmd.Process
	go func() {
		p.err = errors.Join(cmd.Wait(), log.Close())
		close(p.done)
	}()
}

func (p *ciPass) log() string { return p.team.read(p.logPath) }

// digest returns the digest that the pass offers for a manual run.
func (p *ciPass) digest() string {
	found := regexp.MustCompile(`  digest: +(\S+)`).FindStringSubmatch(p.log())
	if found == nil {
		p.team.t.Fatal("the pass prints no digest")
	}
	return found[1]
}

// finish waits for the pass, and requires its result and parts of its log.
func (p *ciPass) finish(wantsSuccess bool, parts ...string) *ciPass {
	t := p.team.t
	t.Helper()
	<-p.done
	t.Logf("%s %v: %v\n%s", p.service, p.environ, p.err, p.log())
	if wantsSuccess != (p.err == nil) {
		t.Fatalf("the pass has ended with the error %v", p.err)
	}
	for _, part := range parts {
		if !hasText(p.log(), part) {
			t.Errorf("the log of the pass lacks %q", part)
		}
	}
	p.team.hasNoSecret("the log of the pass", p.log())
	return p
}

func (p *ciPass) succeeds(parts ...string) *ciPass {
	p.team.t.Helper()
	p.start()
	return p.finish(true, parts...)
}

func (p *ciPass) fails(parts ...string) *ciPass {
	p.team.t.Helper()
	p.start()
	return p.finish(false, parts...)
}

// hasNothingToDo requires that the pass neither plans nor applies.
func (p *ciPass) hasNothingToDo() {
	p.team.t.Helper()
	if strings.Contains(p.succeeds().log(), "==") {
		p.team.t.Error("the pass has found something to do")
	}
}

// interrupted runs the pass, and sends it a signal once a condition holds.
func (p *ciPass) interrupted(signal syscall.Signal, isDue func() bool, parts ...string) *ciPass {
	t := p.team.t
	t.Helper()
	p.start()
	must(t, lab.WaitFor(t.Context(), 3*giteaTimeout, "the moment to interrupt the pass", func() (bool, error) {
		select {
		case <-p.done:
			t.Fatalf("the pass has ended before its interruption:\n%s", p.log())
		default:
		}
		return isDue(), nil
	}))
	must(t, p.process.Signal(signal))
	return p.finish(false, parts...)
}
