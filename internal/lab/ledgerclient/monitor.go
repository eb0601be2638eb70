package ledgerclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	probeInterval = 250 * time.Millisecond
	probeTimeout  = 4 * time.Second
)

// Monitor probes some nodes in rounds, and records the rounds in which too few of them answer.
type Monitor struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu           sync.Mutex
	rounds       int
	failures     int
	firstFailure error
}

type probe func(ctx context.Context, node string) error

// MonitorWeb requires a replica of the web service to answer on one of the nodes.
func MonitorWeb(ctx context.Context, l *lab.Lab, nodes []string) *Monitor {
	return startMonitor(ctx, nodes, 1, func(ctx context.Context, node string) error {
		_, err := l.Page(ctx, node, lab.LedgerWebPort)
		return err
	})
}

// MonitorQuorum requires a majority of the managers to be running and unlocked. It tolerates an election.
func MonitorQuorum(ctx context.Context, l *lab.Lab, managers []string) *Monitor {
	return startMonitor(ctx, managers, len(managers)/2+1, func(ctx context.Context, node string) error {
		return probeManager(ctx, l, node)
	})
}

// probeManager uses the ping, because other requests wait for a leader.
func probeManager(ctx context.Context, l *lab.Lab, node string) error {
	socket, err := l.Socket(node)
	if err != nil {
		return err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://localhost/_ping", nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if state := response.Header.Get("Swarm"); state != "active/manager" {
		return fmt.Errorf("its swarm state is %q", state)
	}
	return nil
}

func startMonitor(ctx context.Context, nodes []string, required int, p probe) *Monitor {
	ctx, cancel := context.WithCancel(ctx)
	m := &Monitor{cancel: cancel}
	m.running.Go(func() {
		for tick := time.Tick(probeInterval); ; <-tick {
			err := probeAll(ctx, nodes, required, p)
			if ctx.Err() != nil {
				return
			}
			m.record(err)
		}
	})
	return m
}

// probeAll returns as soon as enough nodes have answered, so that a node that is down does not delay the next round.
func probeAll(ctx context.Context, nodes []string, required int, p probe) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	results := make(chan error, len(nodes))
	for _, node := range nodes {
		go func() {
			err := p(ctx, node)
			if err != nil {
				err = fmt.Errorf("%s: %w", node, err)
			}
			results <- err
		}()
	}
	var failures []error
	for range nodes {
		if err := <-results; err != nil {
			failures = append(failures, err)
		} else if required--; required == 0 {
			return nil
		}
	}
	return errors.Join(failures...)
}

func (m *Monitor) record(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rounds++
	if err == nil {
		return
	}
	if m.failures++; m.firstFailure == nil {
		m.firstFailure = fmt.Errorf("the first at %s:\n%w", time.Now().Format(time.TimeOnly), err)
	}
}

// Err returns an error if a round has failed, or if there was none yet.
func (m *Monitor) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.rounds == 0:
		return errors.New("no round of probes has ended")
	case m.failures > 0:
		return fmt.Errorf("%d of %d rounds of probes have failed, %w", m.failures, m.rounds, m.firstFailure)
	}
	return nil
}

// Stop ends the probing.
func (m *Monitor) Stop() {
	m.cancel()
	m.running.Wait()
}
