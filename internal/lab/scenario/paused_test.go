//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// pausedRun is a command that waits at a write of its journal.
type pausedRun struct {
	t            *testing.T
	paused, said string // the file for which it waits to go, and its output
	ended        chan error
	process      *os.Process
}

// pausedAfter starts a command, and returns once it waits after so many writes of its journal.
func (s *swarm) pausedAfter(write int, args ...string) *pausedRun {
	s.t.Helper()
	p := &pausedRun{t: s.t, paused: filepath.Join(s.dir, "paused"), said: filepath.Join(s.dir, "said"), ended: make(chan error, 1)}
	out, err := os.Create(p.said)
	must(s.t, err)
	cmd := s.command([]string{fmt.Sprintf("%s=%d:%s", pauseVariable, write, p.paused)}, args...)
	cmd.Stdout, cmd.Stderr = out, out
	err = cmd.Start()
	must(s.t, out.Close())
	must(s.t, err)
	p.process = cmd.Process
	go func() { p.ended <- cmd.Wait() }()
	s.eventually(time.Minute, "requeen to pause", func() (bool, error) {
		if len(p.ended) > 0 {
			return false, fmt.Errorf("it ended before: %v\n%s", <-p.ended, p.says())
		}
		_, err := os.Stat(p.paused)
		return err == nil, nil
	})
	return p
}

func (p *pausedRun) goesOn() {
	p.t.Helper()
	must(p.t, os.Remove(p.paused))
}

func (p *pausedRun) dies() {
	p.t.Helper()
	must(p.t, p.process.Kill())
	if <-p.ended == nil {
		p.t.Fatal("the run had ended before it was killed")
	}
	p.goesOn()
}

// says is what it has written so far.
func (p *pausedRun) says() string {
	p.t.Helper()
	text, err := os.ReadFile(p.said)
	must(p.t, err)
	return string(text)
}
