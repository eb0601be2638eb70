package effects

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/source"
	"github.com/requeen/requeen/internal/state"
)

var _ ports.Stopper = (*World)(nil)

const (
	// clientPatience is how long databases wait for the end of their clients.
	clientPatience = 2 * time.Minute
	clientPoll     = 100 * time.Millisecond
	// signalPatience is how long an engine may take to signal a task whose service was scaled to 0.
	signalPatience = 30 * time.Second
	// savesAtOnce is how many servers save side by side. Each may take an ssh session.
	savesAtOnce = 3
)

// stoppingNode is a node with its running containers that a stop concerns.
type stoppingNode struct {
	name               string
	clients, databases []state.Container
	inMemory           []*source.MemoryServer
}

// Stop implements ports.Stopper.
func (w *World) Stop(ctx context.Context, s ports.Stop) error {
	nodes := lists.Map(s.Nodes, func(name string) *stoppingNode { return &stoppingNode{name: name} })
	for _, err := range parallel.Map(nodes, nodesAtOnce, func(n *stoppingNode) error { return w.findDatabases(ctx, n, s.Workloads) }) {
		if err == nil {
			continue
		}
		if err := s.Unsaved("", fmt.Errorf("no database was asked to save on %w", err)); err != nil {
			return err
		}
	}
	if clients, goFirst := clientsAmong(s.Workloads, nodes); goFirst {
		if err := s.Halt(ctx, clients); err != nil {
			return err
		}
		parallel.Map(nodes, nodesAtOnce, func(n *stoppingNode) error { return w.awaitClients(ctx, n, clients) })
	}
	var servers []*source.MemoryServer
	for _, n := range nodes {
		servers = append(servers, n.inMemory...)
	}
	err := saveAndHalt(ctx, s, servers)
	if err != nil { // a server that is not reached accepts writes again after database.WriteBlock
		parallel.Map(servers, savesAtOnce, func(m *source.MemoryServer) error { return m.Unblock(context.WithoutCancel(ctx)) })
	}
	return err
}

// findDatabases sorts the running containers of the workloads on a node.
func (w *World) findDatabases(ctx context.Context, n *stoppingNode, all ports.Workloads) error {
	h, err := w.host(n.name)
	if err != nil {
		return err
	}
	return w.onEngineFor(ctx, n.name, forceTimeout, func(ctx context.Context, c *engine.Client) error {
		running, err := c.Running(ctx)
		running = lists.Filter(running, func(o state.Container) bool {
			return slices.Contains(all.Services, o.ServiceName) || slices.Contains(all.Containers[n.name], o.Name)
		})
		if err != nil || len(running) == 0 {
			return err
		}
		found, err := h.Databases(ctx, "")
		for _, o := range running {
			servers := lists.Filter(found.Servers, func(d state.LocalDatabase) bool { return d.Container == o.ID })
			if len(servers) == 0 {
				n.clients = append(n.clients, o)
				continue
			}
			n.databases = append(n.databases, o)
			for _, d := range servers {
				holdsFiles := func(m state.Mount) bool { return state.Within(d.Directory, m.Target) }
				hasVolume := len(o.AnonymousVolumes) > 0 || slices.ContainsFunc(o.Writable, holdsFiles)
				if hasVolume && database.Named(d.Kind).IsInMemory() {
					n.inMemory = append(n.inMemory, w.sources.MemoryServer(n.name, cmp.Or(o.ServiceName, o.Name), d))
				}
			}
		}
		return err
	})
}

// clientsAmong returns the workloads that run no database. goFirst reports that both clients and databases run.
func clientsAmong(all ports.Workloads, nodes []*stoppingNode) (clients ports.Workloads, goFirst bool) {
	clients = ports.Workloads{Services: all.Services, Containers: map[string][]string{}}
	hasClients, hasDatabases := false, false
	for _, n := range nodes {
		hasClients, hasDatabases = hasClients || len(n.clients) > 0, hasDatabases || len(n.databases) > 0
		for _, o := range n.databases {
			clients.Services = lists.Filter(clients.Services, func(name string) bool { return name != o.ServiceName })
		}
		for _, o := range n.clients {
			if o.ServiceName == "" {
				clients.Containers[n.name] = append(clients.Containers[n.name], o.Name)
			}
		}
	}
	return clients, hasClients && hasDatabases
}

// awaitClients waits until the clients' tasks on a node have ended. The engine knows that sooner than the swarm.
func (w *World) awaitClients(ctx context.Context, n *stoppingNode, clients ports.Workloads) error {
	tasks := lists.Filter(n.clients, func(o state.Container) bool { return slices.Contains(clients.Services, o.ServiceName) })
	if len(tasks) == 0 {
		return nil
	}
	return w.awaitEnd(ctx, n.name, clientPatience, func(o state.Container) bool {
		return slices.ContainsFunc(tasks, func(t state.Container) bool { return o.ID == t.ID })
	})
}

// awaitEnd waits until none of the awaited containers runs on a node.
func (w *World) awaitEnd(ctx context.Context, node string, patience time.Duration, isAwaited func(state.Container) bool) error {
	return w.onEngineFor(ctx, node, patience, func(ctx context.Context, c *engine.Client) error {
		for wait.Sleep(ctx, clientPoll) == nil {
			call, cancel := context.WithTimeout(ctx, forceTimeout)
			running, err := c.Running(call)
			if cancel(); err != nil || !slices.ContainsFunc(running, isAwaited) {
				return err
			}
		}
		return ctx.Err()
	})
}

// saveAndHalt has the servers save, and then halts all workloads.
func saveAndHalt(ctx context.Context, s ports.Stop, servers []*source.MemoryServer) error {
	report := func(failures []error) (err error) {
		for i, failure := range failures {
			if failure != nil {
				err = cmp.Or(err, s.Unsaved(servers[i].Name, failure))
			}
		}
		return err
	}
	if err := report(parallel.Map(servers, savesAtOnce, func(m *source.MemoryServer) error { return m.Save(ctx) })); err != nil {
		return err
	}
	ending, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan []error, 1)
	go func() {
		ended <- parallel.Map(servers, savesAtOnce, func(m *source.MemoryServer) error { return m.End(ending) })
	}()
	if err := s.Halt(ctx, s.Workloads); err != nil {
		return err
	}
	defer time.AfterFunc(signalPatience, cancel).Stop()
	return report(<-ended)
}
