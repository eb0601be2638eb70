package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const suite = "sid" // engine 28

// swarm is a lab, and a directory with a configuration for it.
type swarm struct {
	*bench
	lab    *lab.Lab
	dir    string
	engine string // version

	managers []string

	env     []string  // further variables for requeen
	output  io.Writer // gets what the commands of a logged step print
	callLog string    // RQ_LOG of a logged step
}

// labName returns a lab's name with RQ_LAB_SUFFIX, which lets two runs share a machine.
func labName(name string) string {
	const longest = 8
	suffix := os.Getenv("RQ_LAB_SUFFIX")
	return name[:min(len(name), max(0, longest-len(suffix)))] + suffix
}

// up makes a lab. Without -keep it first removes the lab that a killed run has left.
func (b *bench) up(ctx context.Context, o lab.Options) (*swarm, error) {
	o.Name = labName(o.Name)
	if !b.keep {
		if _, err := lab.Down(ctx, o.Name, nil); err != nil {
			return nil, err
		}
	}
	b.say("making lab %s: %d managers, %d workers", o.Name, o.Managers, o.Workers)
	o.Suite, o.Install = suite, true
	l, err := lab.Up(ctx, o, func(line string) { b.say("  %s", line) })
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "requeen-bench-")
	if err != nil {
		return nil, err
	}
	s := &swarm{bench: b, lab: l, dir: dir, output: io.Discard}
	for i := range o.Managers {
		s.managers = append(s.managers, fmt.Sprintf("m%d", i+1))
	}
	var version struct{ Version string }
	if err := s.call(ctx, "m1", http.MethodGet, "/version", nil, &version); err != nil {
		return s, err
	}
	s.engine = version.Version
	return s, nil
}

// down takes the lab away, also after an interrupt.
func (s *swarm) down() {
	_ = os.RemoveAll(s.dir)
	if s.keep {
		s.say("lab %s is kept; remove it: requeen lab down -name %s", s.lab.Name(), s.lab.Name())
		return
	}
	if err := s.lab.Down(context.Background()); err != nil {
		s.say("lab %s is not wholly gone: %v", s.lab.Name(), err)
	}
}

// configure writes the lab's own configuration, changed by edit, into a
// directory of that name with an empty repository, and gives its path.
func (s *swarm) configure(name string, edit func(string) string) (string, error) {
	text, err := os.ReadFile(filepath.Join(s.lab.Dir(), "lab.rq.hcl"))
	if err != nil {
		return "", err
	}
	dir := filepath.Join(s.dir, name)
	repository := filepath.Join(dir, "repository")
	if err := os.MkdirAll(repository, 0o700); err != nil {
		return "", err
	}
	config := strings.ReplaceAll(string(text), "file://"+filepath.Join(s.lab.Dir(), "repository"), "file://"+repository)
	return dir, os.WriteFile(filepath.Join(dir, "lab.rq.hcl"), []byte(edit(config)), 0o600)
}

// ended is a command that has run.
type ended struct {
	took      time.Duration
	processor time.Duration // its own, and that of the programs that it has started on this machine
	said      string
}

// watch observes a process until stop is closed.
type watch func(pid int, stop <-chan struct{})

// command returns the program as it runs in a configuration's directory.
func (s *swarm) command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, s.program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "RQ_SSH_CONFIG="+s.lab.SSHConfig(), "XDG_STATE_HOME="+filepath.Join(dir, "state"), "NO_COLOR=1", "XDG_RUNTIME_DIR=", "GOGC=")
	cmd.Env = append(append(cmd.Env, s.env...), "RQ_LOG="+s.callLog, "XDG_CACHE_HOME="+filepath.Join(dir, "cache"))
	return cmd
}

// requeen runs the program in a configuration's directory; while it runs,
// watch is called with its process number, if it is not nil.
func (s *swarm) requeen(ctx context.Context, dir string, watch watch, args ...string) (ended, error) {
	cmd := s.command(ctx, dir, args...)
	var said bytes.Buffer
	cmd.Stdout = io.MultiWriter(&said, s.output)
	cmd.Stderr = cmd.Stdout
	cmd.WaitDelay = 5 * time.Second // for the children of a killed run
	begin := time.Now()
	if err := cmd.Start(); err != nil {
		return ended{}, err
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		if watch != nil {
			watch(cmd.Process.Pid, stop)
		}
	}()
	err := cmd.Wait()
	e := ended{took: time.Since(begin), processor: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), said: said.String()}
	close(stop)
	<-stopped
	if err != nil {
		return e, fmt.Errorf("requeen %s: %w\n%s", strings.Join(args, " "), err, said.String())
	}
	return e, nil
}

// call asks a node's engine through its socket.
func (s *swarm) call(ctx context.Context, node, method, path string, in, out any) error {
	socket, err := s.lab.Socket(node)
	if err != nil {
		return err
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}}}
	var body io.Reader
	if in != nil {
		data, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://engine"+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("node %s: %w", node, err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("node %s: %w", node, err)
	}
	if resp.StatusCode >= 300 {
		return fmt.Errorf("node %s: %s %s: %d %s", node, method, path, resp.StatusCode, bytes.TrimSpace(data))
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(data, out)
}

// runningTasksPath lists the running containers of services. It leaves out requeen's own, such as a lock's holder.
var runningTasksPath = "/containers/json?filters=" + url.QueryEscape(`{"label":["com.docker.swarm.task.id"]}`)
