package shape

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// Side is a swarm on which a cut-over acts between its stages. The move's lock keeps other cut-overs away, and its
// record all other plans.
type Side struct {
	room  *Effects
	swarm ports.Shape
}

// Side returns the swarm of an ID, which is reached through the declared managers.
func (room *Effects) Side(swarmID string) Side {
	return Side{room, ports.Shape{SwarmID: swarmID, Through: lists.Map(room.Reach.Managers(""), func(name string) ports.Manager { return ports.Manager{Name: name} })}}
}

// How long a swarm may be without a leader, and how often it is asked meanwhile.
const (
	leaderPatience = time.Minute
	sidePoll       = 200 * time.Millisecond
)

// call calls f through a manager, again and again while none answers.
func (s Side) call(ctx context.Context, f func(context.Context, *engine.Client) error) error {
	for until := time.Now().Add(leaderPatience); ; {
		err := reach.EachManager(ctx, s.swarm, func(m ports.Manager) error {
			return s.room.Reach.OnEngineFor(ctx, m.Name, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) error { return reach.OfSwarm(ctx, c, s.swarm, f) })
		})
		if !errors.Is(err, ports.ErrNoManager) || time.Now().After(until) || wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

type moveLock struct{ Side }

func (l moveLock) Change(ctx context.Context, change func(string) (string, bool)) error {
	return l.call(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, state.MoveLockLabel, change)
	})
}

// Lock keeps other cut-overs away.
func (s Side) Lock(ctx context.Context, owner string) (ports.ClusterLock, error) {
	held, err := clusterlock.Take(ctx, moveLock{s}, clusterlock.Options{Owner: owner, Run: "cut-over", Nonce: s.room.Locks.Nonce})
	if other := (*clusterlock.HeldError)(nil); errors.As(err, &other) {
		return nil, fmt.Errorf("another cut-over is at work: %s", other.Lock.Owner)
	} else if err != nil {
		return nil, err
	}
	return held, nil
}

// Record stores the record of a move, or removes it for nil.
func (s Side) Record(ctx context.Context, m *state.Move) error {
	value := ""
	if m != nil {
		value = m.Label()
	}
	return s.call(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, state.MoveLabel, func(string) (string, bool) { return value, true })
	})
}

// eachService calls f for the services side by side. One that the swarm does not have is passed over.
func (s Side) eachService(ctx context.Context, list []state.MovedService, f func(context.Context, *engine.Client, state.MovedService) error) error {
	return scaling.EachService(list, func(o state.MovedService) error {
		if err := s.call(ctx, func(ctx context.Context, c *engine.Client) error { return f(ctx, c, o) }); err != nil {
			return fmt.Errorf("service %s: %w", o.Name, err)
		}
		return nil
	})
}

// stopPatience is how long tasks may take to end.
const stopPatience = 15 * time.Minute

// Stop stops the move's services, and its containers on those of the nodes that are old ones. It waits until the tasks
// have ended, and holds their volumes. No other run gives the tasks back. unsaved is as in ports.Stop, and unheld is
// called if a holder can't start.
func (s Side) Stop(ctx context.Context, m *state.Move, nodes []string, unsaved func(string, error) error, unheld func(error)) error {
	all, scales := ports.Workloads{Containers: map[string][]string{}}, map[string]string{}
	for _, o := range m.Stopped() {
		all.Services, scales[o.Name] = append(all.Services, o.Name), o.Scale
	}
	for _, node := range nodes {
		all.Containers[node] = containerNames(lists.Filter(m.Containers, func(o state.MovedContainer) bool { return o.Node == node }))
		if _, err := s.room.Scaling.KeepVolumes(ctx, node, all.Services); err != nil {
			return err
		}
		containers := ports.Hold{Restore: m.ID, Containers: all.Containers[node], Images: true}
		if err := errors.Join(s.room.Scaling.HoldImages(ctx, node, all.Services), s.room.Scaling.StartHolders(ctx, node, containers)); err != nil {
			unheld(fmt.Errorf("a prune could delete the volumes of what is stopped, so run none until the end: %w", err))
		}
	}
	err := s.room.Scaling.Stop(ctx, ports.Stop{Workloads: all, Nodes: nodes, Unsaved: unsaved, Halt: func(ctx context.Context, some ports.Workloads) error {
		err := s.call(ctx, func(ctx context.Context, c *engine.Client) error {
			return scaling.WithholdAll(ctx, c, some.Services, "move "+m.ID, scales)
		})
		if err != nil {
			return err
		}
		return errors.Join(parallel.Map(nodes, reach.NodesAtOnce, func(node string) error {
			return s.room.Reach.OnEngineFor(ctx, node, stopPatience, func(ctx context.Context, c *engine.Client) error {
				return s.room.Scaling.Containers(node, c).Stop(ctx, some.Containers[node])
			})
		})...)
	}})
	for until := time.Now().Add(stopPatience); err == nil; err = wait.Sleep(ctx, sidePoll) {
		switch haveEnded, seen, err := s.room.Scaling.Withheld(ctx, ports.DataRestore{Shape: s.swarm, Services: all.Services}); {
		case err == nil && haveEnded, err != nil && !errors.Is(err, ports.ErrNoManager):
			return err
		case time.Now().After(until):
			return cmp.Or(err, fmt.Errorf("after %s there are %s", words.Span(stopPatience), seen))
		}
	}
	return err
}

// PlaceServices gives the move's services the constraints that place returns.
func (s Side) PlaceServices(ctx context.Context, m *state.Move, place func(state.MovedService) []string) error {
	return s.eachService(ctx, m.Services, func(ctx context.Context, c *engine.Client, o state.MovedService) error {
		return c.PlaceService(ctx, o.Name, place(o))
	})
}

// ResetServices gives the stopped services the images and anonymous volumes that they had on the old side.
func (s Side) ResetServices(ctx context.Context, m *state.Move) error {
	return s.eachService(ctx, m.Stopped(), func(ctx context.Context, c *engine.Client, o state.MovedService) error { return c.ResetService(ctx, o) })
}

// NameServices sets the hostnames under which the stopped services find their data on some nodes.
func (s Side) NameServices(ctx context.Context, m *state.Move, nodes []string) error {
	return s.call(ctx, func(ctx context.Context, c *engine.Client) error {
		c.Hostnames = s.room.Reach.HostnamesOn(nodes...)
		return c.NameServices(ctx, lists.Map(m.Stopped(), func(o state.MovedService) string { return o.Name }))
	})
}

// StartServices gives the stopped services their scale back. homes has the IDs of the nodes with the data, by the
// names of the old nodes. A second call unties the services that run.
func (s Side) StartServices(ctx context.Context, m *state.Move, homes map[string]string) error {
	return s.eachService(ctx, m.Stopped(), func(ctx context.Context, c *engine.Client, o state.MovedService) error {
		return c.ReleaseService(ctx, o.Name, o.Scale, state.Home(homes[o.Home]))
	})
}

// SetAvailability changes whether a node takes tasks. One that the swarm does not have is passed over.
func (s Side) SetAvailability(ctx context.Context, nodeID, availability string) error {
	err := s.call(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.UpdateNode(ctx, nodeID, engine.NodeChange{Availability: &availability})
	})
	if errors.Is(err, engine.ErrNoSuchNode) {
		return nil
	}
	return err
}

// eachNode calls f for the containers of each old node.
func (s Side) eachNode(ctx context.Context, m *state.Move, f func(context.Context, *engine.Client, []state.MovedContainer) error) error {
	return errors.Join(parallel.Map(words.Alike(m.Containers, func(c state.MovedContainer) string { return c.Node }), reach.NodesAtOnce, func(list []state.MovedContainer) error {
		return s.room.Reach.OnEngineFor(ctx, list[0].Node, stopPatience, func(ctx context.Context, c *engine.Client) error { return f(ctx, c, list) })
	})...)
}

func containerNames(list []state.MovedContainer) []string {
	return lists.Map(list, func(c state.MovedContainer) string { return c.Name })
}

// ReadContainers adds the restart policies of the containers to a record.
func (s Side) ReadContainers(ctx context.Context, m *state.Move) error {
	return s.eachNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		err := c.ReadRestartPolicies(ctx, list)
		for _, read := range list {
			at := slices.IndexFunc(m.Containers, func(o state.MovedContainer) bool { return o.Node == read.Node && o.Name == read.Name })
			m.Containers[at].Restart, m.Containers[at].Retries = read.Restart, read.Retries
		}
		return err
	})
}

// HoldContainers keeps the containers of the old side from starting with their host.
func (s Side) HoldContainers(ctx context.Context, m *state.Move) error {
	return s.eachNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		return c.SetRestartPolicies(ctx, list, false)
	})
}

// StartContainers undoes HoldContainers and Stop. It leaves one that does not start to the wait that follows.
func (s Side) StartContainers(ctx context.Context, m *state.Move) error {
	return s.eachNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		err := c.SetRestartPolicies(ctx, list, true)
		_, failure := s.room.Scaling.Containers(list[0].Node, c).Start(ctx, containerNames(lists.Filter(list, func(o state.MovedContainer) bool { return o.Running })), m.ID)
		return errors.Join(err, failure, c.SetRestartPolicies(ctx, list, true)) // one that is made again may lack its policy
	})
}

// SetContainersAside renames the containers of the old side, whose node stays in use.
func (s Side) SetContainersAside(ctx context.Context, m *state.Move) error {
	return s.eachNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		return c.SetContainersAside(ctx, lists.Filter(list, func(o state.MovedContainer) bool { return o.IsHeld }), m.ID)
	})
}

// Running returns the containers that run on a node.
func (s Side) Running(ctx context.Context, node string) (list []state.Container, err error) {
	return reach.FromEngine(ctx, s.room.Reach, node, reach.ForceTimeout, (*engine.Client).Running)
}

// Vacate removes the move's containers from a new node. That of a new swarm also leaves, and its tasks are waited for.
func (s Side) Vacate(ctx context.Context, m *state.Move, at ports.Shape) error {
	successors := m.Successors()
	err := s.room.Scaling.OnContainers(ctx, at, func(ctx context.Context, c *engine.Client) error {
		return c.RemoveRestored(ctx, lists.Filter(m.Containers, func(o state.MovedContainer) bool { return o.IsHeld && successors[o.Node] == at.Node }))
	})
	if err != nil || !m.Whole {
		return err
	}
	guard := host.Guard{Cluster: at.Cluster, Token: at.Token, MachineID: at.Host.MachineID}
	err = s.room.Reach.GuardedEngine(ctx, at.Node, guard, func(ctx context.Context, c *engine.Client) error { return c.Leave(ctx, true) })
	if err != nil && !errors.Is(err, engine.ErrNotInSwarm) {
		return err
	}
	return s.room.Scaling.AwaitEnd(ctx, at.Node, stopPatience, func(o state.Container) bool { return o.TaskID != "" })
}
