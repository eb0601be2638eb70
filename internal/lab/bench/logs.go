package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// stamped writes each line with the seconds since its own creation.
type stamped struct {
	mu      sync.Mutex // commands may run side by side
	to      io.Writer
	began   time.Time
	midLine bool
}

func (s *stamped) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for line := range bytes.Lines(p) {
		stamp := ""
		if !s.midLine {
			stamp = fmt.Sprintf("%7.2f  ", time.Since(s.began).Seconds())
		}
		if _, err := fmt.Fprintf(s.to, "%s%s", stamp, line); err != nil {
			return 0, err
		}
		s.midLine = !bytes.HasSuffix(line, []byte("\n"))
	}
	return len(p), nil
}

// logged runs a step, and keeps what its commands print in NUMBER-NAME.txt and requeen's calls in NUMBER-NAME.log.
func (s *swarm) logged(name string, step func() error) error {
	if err := os.MkdirAll(s.logs, 0o755); err != nil {
		return err
	}
	s.steps++
	base := filepath.Join(s.logs, fmt.Sprintf("%02d-%s", s.steps, strings.ReplaceAll(name, " ", "-")))
	file, err := os.Create(base + ".txt")
	if err != nil {
		return err
	}
	defer file.Close()
	s.output, s.callLog = &stamped{to: file, began: time.Now()}, base+".log"
	defer func() { s.output, s.callLog = io.Discard, "" }()
	if err := step(); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
