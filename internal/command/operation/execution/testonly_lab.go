//go:build lab

package execution

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/plan/document"
)

// With the build tag lab, RQ_TESTONLY_MARGINS=FILE makes apply ask the managers after every step how many of them exist
// and how many are up. It appends that to FILE with the plan's forecast, as one JSON line for each step.
func init() {
	file := os.Getenv("RQ_TESTONLY_MARGINS")
	if file == "" {
		return
	}
	wrapSink = func(ws *workspace.Workspace, p *document.Plan, sink ports.Sink) ports.Sink {
		return SinkFunc(func(e ports.Event) {
			sink.Event(e)
			if e.Type == ports.StepDone {
				compareMargin(ws, file, p.Steps[e.Step-1], possibleMargins(p, e.Step-1))
			}
		})
	}
}

// marginTimeout is how long the daemons may take to notice what a step has done. A leader needs some seconds to see that
// a manager has stopped or returned.
const marginTimeout = 20 * time.Second

// possibleMargins returns the quorum margins that the swarm may have after a step. There are several during a backup,
// because the host starts and unlocks its daemon by itself once the copy is made.
func possibleMargins(p *document.Plan, step int) []document.Margin {
	margins := []document.Margin{p.Steps[step].Margin}
	if first := p.Steps[step]; first.Backup != "" {
		for _, next := range p.Steps[step+1:] {
			if next.Node != first.Node || next.Kind == document.Verify {
				break
			}
			margins = append(margins, next.Margin)
		}
	}
	return margins
}

// compareMargin polls until the observed margin matches a forecast one, and appends both to a file.
func compareMargin(ws *workspace.Workspace, file string, step document.Step, expected []document.Margin) {
	var seen document.Margin
	var account string
	for until := time.Now().Add(marginTimeout); ; {
		seen, account = observeMargin(ws)
		if matchesMargin(expected, seen) || time.Now().After(until) {
			break
		}
		time.Sleep(500 * time.Millisecond)
	}
	line, err := json.Marshal(map[string]any{"step": step.ID, "kind": step.Kind, "node": step.Node, "said": step.Margin,
		"seen": seen, "agrees": matchesMargin(expected, seen), "account": account})
	if err != nil {
		panic(err)
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	if _, err := f.Write(append(line, '\n')); err != nil {
		panic(err)
	}
}

// matchesMargin reports whether an observed margin is one of the expected ones. Without a quorum the number of managers
// can't be observed.
func matchesMargin(expected []document.Margin, seen document.Margin) bool {
	return slices.ContainsFunc(expected, func(m document.Margin) bool {
		if seen.Managers == 0 {
			return m.Spare < 0
		}
		return m == seen
	})
}

// observeMargin asks all declared managers in parallel, and returns the margin that one with a quorum sees, or zero. A
// manager counts as down if its own daemon says so, whatever the leader still believes.
func observeMargin(ws *workspace.Workspace) (document.Margin, string) {
	declared := ws.Config().Nodes
	accounts, inactive := make([][]state.SwarmNode, len(declared)), make([]string, len(declared))
	var all sync.WaitGroup
	for i, n := range declared {
		if h, ok := ws.Host(n.Name); ok && n.Role == "manager" {
			all.Go(func() {
				nodes, isActive := askNodes(func(ctx context.Context) (net.Conn, error) {
					at, err := h.EngineSocket(ctx, "")
					if err != nil {
						return nil, err
					}
					return h.DialSocket(ssh.Lasting(ctx), at) // the command's idle connections may have all sessions
				})
				if accounts[i] = nodes; !isActive {
					inactive[i] = n.Name
				}
			})
		}
	}
	all.Wait()
	for _, nodes := range accounts {
		m := document.Margin{}
		text := ""
		for _, n := range nodes {
			if !n.Votes() {
				continue
			}
			text += fmt.Sprintf("%s %s leader=%v; ", n.Hostname, n.Reachability, n.Leader)
			m.Managers++
			if n.Reachable() && !slices.Contains(inactive, n.Hostname) {
				m.Up++
			}
		}
		m.Quorum = state.Majority(m.Managers)
		m.Spare = m.Up - m.Quorum
		if m.Managers > 0 && m.Spare >= 0 {
			return m, text
		}
	}
	return document.Margin{}, fmt.Sprintf("no manager has a quorum in sight; not at work: %q", inactive)
}

// askNodes asks one daemon for the swarm's nodes, and reports whether it is an active manager.
func askNodes(dial func(context.Context) (net.Conn, error)) (nodes []state.SwarmNode, isActive bool) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	c, err := engine.New(dial)
	if err != nil {
		return nil, false
	}
	defer c.Close()
	info, err := c.Info(ctx)
	if err != nil || !info.ControlAvailable {
		return nil, false
	}
	hasReconnected := info.Failed() && info.SwarmError == "" // the state stays "error" then
	if info.LocalNodeState != "active" && !hasReconnected {
		return nil, false
	}
	nodes, err = c.Nodes(ctx)
	return nodes, err == nil
}
