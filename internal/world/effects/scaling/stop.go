// Package scaling stops and starts services and containers, for backups, restores and moves.
package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/source"
)

// Scaler stops and starts workloads. The swarm and the hosts hold all its state.
type Scaler struct{ Reach *reach.Reach }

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
func (scaler *Scaler) Stop(ctx context.Context, s ports.Stop) error {
	nodes := lists.Map(s.Nodes, func(name string) *stoppingNode { return &stoppingNode{name: name} })
	for _, err := range parallel.Map(nodes, reach.NodesAtOnce, func(n *stoppingNode) error { return scaler.findDatabases(ctx, n, s.Workloads) }) {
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
		parallel.Map(nodes, reach.NodesAtOnce, func(n *stoppingNode) error { return scaler.awaitClients(ctx, n, clients) })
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
func (scaler *Scaler) findDatabases(ctx context.Context, n *stoppingNode, all ports.Workloads) error {
	h, err := scaler.Reach.Host(n.name)
	if err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, n.name, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) error {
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
					n.inMemory = append(n.inMemory, scaler.Reach.Sources.MemoryServer(n.name, cmp.Or(o.ServiceName, o.Name), d))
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
func (scaler *Scaler) awaitClients(ctx context.Context, n *stoppingNode, clients ports.Workloads) error {
	tasks := lists.Filter(n.clients, func(o state.Container) bool { return slices.Contains(clients.Services, o.ServiceName) })
	if len(tasks) == 0 {
		return nil
	}
	return scaler.AwaitEnd(ctx, n.name, clientPatience, func(o state.Container) bool {
		return slices.ContainsFunc(tasks, func(t state.Container) bool { return o.ID == t.ID })
	})
}

// AwaitEnd waits until none of the awaited containers runs on a node.
func (scaler *Scaler) AwaitEnd(ctx context.Context, node string, patience time.Duration, isAwaited func(state.Container) bool) error {
	return scaler.Reach.OnEngineFor(ctx, node, patience, func(ctx context.Context, c *engine.Client) error {
		for wait.Sleep(ctx, clientPoll) == nil {
			call, cancel := context.WithTimeout(ctx, reach.ForceTimeout)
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

// QuiesceService takes the tasks of a service away through a manager.
func (scaler *Scaler) QuiesceService(ctx context.Context, s ports.Shape) (scale string, err error) {
	err = scaler.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		scale, err = c.QuiesceService(ctx, s.Service, s.Scale)
		return err
	})
	return scale, reach.NoService(s, err)
}

// ServiceQuiesced goes by the swarm's list of tasks.
func (scaler *Scaler) ServiceQuiesced(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := scaler.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	return quiesced(v)
}

func quiesced(v engine.Standing) (bool, string, error) {
	switch {
	case v.Scale+v.FormerScale == "" || v.ScaledBack:
		return false, "", &ports.NotAtRestError{Service: v.Name}
	case v.Alive > 0:
		return false, fmt.Sprintf("%s has tasks that have not ended: %d", v.Name, v.Alive), nil
	}
	return true, notAwaited(v), nil
}

// notAwaited says which tasks of a service are not waited for, "" for none.
func notAwaited(v engine.Standing) string {
	if len(v.Gone) == 0 {
		return ""
	}
	return fmt.Sprintf("the swarm sees %s as down, so the tasks of %s there are not waited for", words.List(v.Gone), v.Name)
}

func (scaler *Scaler) standing(ctx context.Context, s ports.Shape) (v engine.Standing, err error) {
	err = scaler.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		v, err = c.ServiceScale(ctx, s.Service, s.DataOn...)
		return err
	})
	return v, reach.NoService(s, err)
}

// Withhold takes the tasks of the services away until their data are back. What is still
// to be done stands in the swarm's own spec before the first of them is touched: labels of
// services go with the next docker stack deploy. A service that the swarm does not have
// has nothing to be kept from.
func (scaler *Scaler) Withhold(ctx context.Context, d ports.DataRestore) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		record, err := c.RecordRestore(ctx, d.Record, d.Services, d.InPlaceOf...)
		if err != nil {
			return err
		}
		now := lists.Filter(d.Services, func(name string) bool { return !slices.Contains(d.StopsLater, name) })
		if err := WithholdAll(ctx, c, now, d.Label, record.Services); err != nil || len(d.StopsLater) > 0 {
			return err
		}
		if err := c.RestoreWithheld(ctx, d.RestoreID, scaler.Reach.Now()); err != nil {
			return err
		}
		for former, parts := range d.TakesOver {
			if _, err := c.LeaveRestore(ctx, former, d.Services, parts, nil); err != nil {
				return err
			}
		}
		return c.ForgetRestores(ctx, d.InPlaceOf...)
	})
}

// Withheld tells whether none of the services has a task that is not over. What the swarm
// last saw on a node that is down is not waited for: before data are replaced the engine
// beside them is asked who uses them.
func (scaler *Scaler) Withheld(ctx context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	err = scaler.Reach.Ask(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		all, seen = true, d.Routine.Mark("no task is left")
		for _, name := range d.Services {
			v, err := c.ServiceScale(ctx, name)
			switch {
			case errors.Is(err, engine.ErrNoSuchService):
			case err != nil:
				return err
			case v.Alive > 0:
				all, seen = false, fmt.Sprintf("tasks of %s that have not ended: %d", name, v.Alive)
			case all && len(v.Gone) > 0:
				seen = notAwaited(v)
			}
		}
		return nil
	})
	return all, seen, err
}

// WithholdAll scales services to 0, and labels them as waiting.
func WithholdAll(ctx context.Context, c *engine.Client, services []string, label string, scales map[string]string) error {
	return EachService(services, func(name string) error { return c.WithholdService(ctx, name, label, scales[name]) })
}

// KeepVolumes keeps the anonymous volumes of services on a node.
func (scaler *Scaler) KeepVolumes(ctx context.Context, node string, services []string) (volumes []ports.AnonymousVolume, err error) {
	err = scaler.Reach.OnEngineFor(ctx, node, holdersTimeout(len(services)), func(ctx context.Context, c *engine.Client) error {
		found, err := c.KeepVolumes(ctx, services, time.Now())
		volumes = lists.Map(found, func(v engine.AnonymousVolume) ports.AnonymousVolume { return ports.AnonymousVolume(v) })
		return err
	})
	return volumes, err
}
