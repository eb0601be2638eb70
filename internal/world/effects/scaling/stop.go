// Package scaling stops and starts swarm services and standalone containers for backups, restores and moves.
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
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/source"
)

// Scaler stops and starts services and containers. It has no state of its own: everything is recorded in the swarm and
// on the hosts.
type Scaler struct{ Reach *reach.Reach }

const (
	// databaseClientStopTimeout is how long to wait for a database's clients to stop before the database is stopped anyway.
	databaseClientStopTimeout = 2 * time.Minute
	containerPollInterval     = 100 * time.Millisecond
	// stopSignalTimeout is how long an engine may take to send the stop signal to a task whose service was scaled to 0.
	stopSignalTimeout = 30 * time.Second
	// maxConcurrentDatabaseSaves is the number of in-memory database servers that save their data concurrently. Each may need
	// an SSH session.
	maxConcurrentDatabaseSaves = 3
)

// containersToStop holds the running containers on one node that are about to be stopped, divided into database servers
// and their clients.
type containersToStop struct {
	nodeName           string
	clients, databases []state.Container
	inMemoryServers    []*source.InMemoryDatabaseServer
}

// Stop stops workloads without losing their volumes, their images or acknowledged writes. It starts their holders, stops
// the clients and waits for them, has in-memory database servers save their data, and then stops the databases. It
// implements ports.Stopper.
func (scaler *Scaler) Stop(ctx context.Context, s ports.Stop) error {
	if err := scaler.holdBeforeStop(ctx, s); err != nil {
		return err
	}
	if len(s.Services)+len(s.Containers) == 0 {
		return s.Halt(ctx, s.Workloads)
	}
	nodes := lists.Map(s.Nodes, func(name string) *containersToStop { return &containersToStop{nodeName: name} })
	classify := func(n *containersToStop) error { return scaler.findDatabasesAndClients(ctx, n, s.Workloads) }
	for _, err := range parallel.Map(nodes, reach.MaxConcurrentNodes, classify) {
		if err == nil {
			continue
		}
		if err := s.Unsaved("", fmt.Errorf("no database was asked to save on %w", err)); err != nil {
			return err
		}
	}
	if clients, mustStopFirst := nonDatabaseWorkloads(s.Workloads, nodes); mustStopFirst {
		if err := s.Halt(ctx, clients); err != nil {
			return err
		}
		parallel.Map(nodes, reach.MaxConcurrentNodes, func(n *containersToStop) error {
			return scaler.awaitClientsStopped(ctx, n, clients)
		})
	}
	var servers []*source.InMemoryDatabaseServer
	for _, n := range nodes {
		servers = append(servers, n.inMemoryServers...)
	}
	err := saveDatabasesAndStop(ctx, s, servers)
	if err != nil {
		// A server that can't be unblocked accepts writes again by itself after database.WriteBlockDuration.
		parallel.Map(servers, maxConcurrentDatabaseSaves, func(m *source.InMemoryDatabaseServer) error {
			return m.UnblockWrites(context.WithoutCancel(ctx))
		})
	}
	return err
}

// findDatabasesAndClients fills n with the workloads' running containers on its node, divided into database servers and
// clients. It also collects the in-memory servers that have a volume to save to.
func (scaler *Scaler) findDatabasesAndClients(ctx context.Context, n *containersToStop, all ports.Workloads) error {
	h, err := scaler.Reach.Host(n.nodeName)
	if err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, n.nodeName,
		reach.SlowEngineCallTimeout, func(ctx context.Context, c *engine.Client) error {
			running, err := c.Running(ctx)
			running = lists.Filter(running, func(o state.Container) bool {
				return slices.Contains(all.Services, o.ServiceName) || slices.Contains(all.Containers[n.nodeName], o.Name)
			})
			if err != nil || len(running) == 0 {
				return err
			}
			found, err := h.FindDatabases(ctx, "")
			for _, o := range running {
				servers := lists.Filter(found.Servers, func(d state.LocalDatabase) bool { return d.Container == o.ID })
				if len(servers) == 0 {
					n.clients = append(n.clients, o)
					continue
				}
				n.databases = append(n.databases, o)
				for _, d := range servers {
					holdsFiles := func(m state.Mount) bool { return state.IsPathWithin(d.Directory, m.Target) }
					hasVolume := len(o.AnonymousVolumes) > 0 || slices.ContainsFunc(o.Writable, holdsFiles)
					if hasVolume && database.KindByName(d.Kind).IsInMemory() {
						server := scaler.Reach.Sources.InMemoryDatabaseServer(n.nodeName, cmp.Or(o.ServiceName, o.Name), d)
						n.inMemoryServers = append(n.inMemoryServers, server)
					}
				}
			}
			return err
		})
}

// nonDatabaseWorkloads returns the workloads that run no database server. It also reports whether they must be stopped
// first, which is the case if both clients and databases are running.
func nonDatabaseWorkloads(all ports.Workloads, nodes []*containersToStop) (clients ports.Workloads, mustStopFirst bool) {
	clients = ports.Workloads{Services: all.Services, Containers: map[string][]string{}}
	hasClients, hasDatabases := false, false
	for _, n := range nodes {
		hasClients = hasClients || len(n.clients) > 0
		hasDatabases = hasDatabases || len(n.databases) > 0
		for _, o := range n.databases {
			clients.Services = lists.Filter(clients.Services, func(name string) bool { return name != o.ServiceName })
		}
		for _, o := range n.clients {
			if o.ServiceName == "" {
				clients.Containers[n.nodeName] = append(clients.Containers[n.nodeName], o.Name)
			}
		}
	}
	return clients, hasClients && hasDatabases
}

// awaitClientsStopped waits until the tasks of the client services on a node have ended. It asks the node's engine,
// which knows sooner than the swarm does.
func (scaler *Scaler) awaitClientsStopped(ctx context.Context, n *containersToStop, clients ports.Workloads) error {
	tasks := lists.Filter(n.clients, func(o state.Container) bool {
		return slices.Contains(clients.Services, o.ServiceName)
	})
	if len(tasks) == 0 {
		return nil
	}
	return scaler.AwaitContainersStopped(ctx, n.nodeName, databaseClientStopTimeout, func(o state.Container) bool {
		return slices.ContainsFunc(tasks, func(t state.Container) bool { return o.ID == t.ID })
	})
}

// AwaitContainersStopped waits until no container for which isAwaited returns true is running on a node. It fails after
// timeout.
func (scaler *Scaler) AwaitContainersStopped(
	ctx context.Context, node string, timeout time.Duration, isAwaited func(state.Container) bool,
) error {
	return scaler.Reach.OnEngineFor(ctx, node, timeout, func(ctx context.Context, c *engine.Client) error {
		for wait.Sleep(ctx, containerPollInterval) == nil {
			call, cancel := context.WithTimeout(ctx, reach.SlowEngineCallTimeout)
			running, err := c.Running(call)
			cancel()
			if err != nil || !slices.ContainsFunc(running, isAwaited) {
				return err
			}
		}
		return ctx.Err()
	})
}

// saveDatabasesAndStop makes the in-memory database servers write their data to disk, and then stops all workloads.
func saveDatabasesAndStop(ctx context.Context, s ports.Stop, servers []*source.InMemoryDatabaseServer) error {
	report := func(failures []error) (err error) {
		for i, failure := range failures {
			if failure != nil {
				err = cmp.Or(err, s.Unsaved(servers[i].WorkloadName, failure))
			}
		}
		return err
	}
	save := func(m *source.InMemoryDatabaseServer) error { return m.SaveAndBlockWrites(ctx) }
	if err := report(parallel.Map(servers, maxConcurrentDatabaseSaves, save)); err != nil {
		return err
	}
	ending, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan []error, 1)
	go func() {
		shutDown := func(m *source.InMemoryDatabaseServer) error { return m.ShutDownWhenSignalled(ending) }
		ended <- parallel.Map(servers, maxConcurrentDatabaseSaves, shutDown)
	}()
	if err := s.Halt(ctx, s.Workloads); err != nil {
		return err
	}
	defer time.AfterFunc(stopSignalTimeout, cancel).Stop()
	return report(<-ended)
}

// QuiesceService scales a service to 0 for a backup, and returns the original scale, which it also records in a label
// of the service.
func (scaler *Scaler) QuiesceService(ctx context.Context, s ports.Shape) (scale string, err error) {
	err = scaler.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		if ctx, err = c.ReadAhead(ctx, s.Service); err == nil {
			scale, err = c.QuiesceService(ctx, s.Service, s.Scale)
		}
		return err
	})
	return scale, reach.NoService(s, err)
}

// ServiceQuiesced reports whether a service that was scaled to 0 has no live task left, according to the swarm's task
// list. The string describes the tasks that remain or are ignored.
func (scaler *Scaler) ServiceQuiesced(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := scaler.observeServiceScale(ctx, s)
	if err != nil {
		return false, "", err
	}
	return checkQuiesced(v)
}

func checkQuiesced(v engine.Standing) (bool, string, error) {
	switch {
	case v.Scale+v.FormerScale == "" || v.ScaledBack:
		return false, "", &ports.NotAtRestError{Service: v.Name}
	case v.Alive > 0:
		return false, fmt.Sprintf("%s has tasks that have not ended: %d", v.Name, v.Alive), nil
	}
	return true, describeTasksOnDownNodes(v), nil
}

// describeTasksOnDownNodes returns a message about the service's tasks that are not waited for because their nodes are
// down, or "" if there are none.
func describeTasksOnDownNodes(v engine.Standing) string {
	if len(v.Gone) == 0 {
		return ""
	}
	return fmt.Sprintf("the swarm sees %s as down, so the tasks of %s there are not waited for",
		words.List(v.Gone), v.Name)
}

func (scaler *Scaler) observeServiceScale(ctx context.Context, s ports.Shape) (v engine.Standing, err error) {
	err = scaler.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		v, err = c.ServiceScale(ctx, s.Service, s.DataOn...)
		return err
	})
	return v, reach.NoService(s, err)
}

// Withhold scales a restore's services to 0 until their data is restored. It first records the restore in the swarm's
// own spec, because the next "docker stack deploy" removes the services' labels. Services that the swarm does not have
// are skipped.
func (scaler *Scaler) Withhold(ctx context.Context, d ports.DataRestore) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		ctx, err := c.ReadAhead(ctx)
		if err != nil {
			return err
		}
		record, err := c.RecordRestore(ctx, d.Record, d.Services, d.InPlaceOf...)
		if err != nil {
			return err
		}
		now := lists.Filter(d.Services, func(name string) bool { return !slices.Contains(d.StopsLater, name) })
		if err := ScaleToZeroAndMarkWaiting(ctx, c, now, d.Label, record.Services); err != nil || len(d.StopsLater) > 0 {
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

// Withheld reports whether all tasks of a restore's services have ended. The string describes the current state. Tasks
// on a node that is down are not waited for, because the engine that holds the data is asked for its users before the
// data is replaced.
func (scaler *Scaler) Withheld(ctx context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	err = scaler.Reach.Ask(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		standings, err := keepalive.Map(ctx, d.Services, func(ctx context.Context, name string) (engine.Standing, error) {
			v, err := c.ServiceScale(ctx, name)
			if errors.Is(err, engine.ErrNoSuchService) {
				return v, nil
			}
			return v, err
		})
		if err != nil {
			return err
		}
		all, seen = true, d.Routine.Mark("no task is left")
		for i, name := range d.Services {
			switch v := standings[i]; {
			case v.Alive > 0:
				all, seen = false, fmt.Sprintf("tasks of %s that have not ended: %d", name, v.Alive)
			case all && len(v.Gone) > 0:
				seen = describeTasksOnDownNodes(v)
			}
		}
		return nil
	})
	return all, seen, err
}

// ScaleToZeroAndMarkWaiting scales services to 0, and labels each as waiting for the operation that label names. The map
// scales holds their original scales.
func ScaleToZeroAndMarkWaiting(
	ctx context.Context, c *engine.Client, services []string, label string, scales map[string]string,
) error {
	return ForEachExistingService(services, func(name string) error { return c.WithholdService(ctx, name, label, scales[name]) })
}

// KeepVolumes creates containers on a node that keep Docker from deleting the services' anonymous volumes together with
// their tasks. It returns the volumes that were not protected before, even after an error.
func (scaler *Scaler) KeepVolumes(
	ctx context.Context, node string, services []string,
) (volumes []ports.AnonymousVolume, err error) {
	timeout := holderContainersTimeout(len(services))
	err = scaler.Reach.OnEngineFor(ctx, node, timeout, func(ctx context.Context, c *engine.Client) error {
		found, err := c.PreserveAnonymousVolumes(ctx, services, time.Now())
		volumes = lists.Map(found, func(v engine.AnonymousVolume) ports.AnonymousVolume {
			return ports.AnonymousVolume(v)
		})
		return err
	})
	return volumes, err
}
