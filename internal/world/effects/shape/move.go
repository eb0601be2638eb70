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

// MoveOperations performs the operations of a move's cut-over on one swarm, which is either the source or the target. The move's
// lock keeps other cut-overs out, and the move's record keeps all other plans out.
type MoveOperations struct {
	effects *Effects
	swarm   ports.Shape
}

// MoveOperationsOn returns the move operations for the swarm with the given ID, which is reached through the configured managers.
func (room *Effects) MoveOperationsOn(swarmID string) MoveOperations {
	managers := lists.Map(room.Reach.Managers(""), func(name string) ports.Manager { return ports.Manager{Name: name} })
	return MoveOperations{room, ports.Shape{SwarmID: swarmID, Through: managers}}
}

const (
	// leaderWaitTimeout is how long a call is retried while the swarm has no leader.
	leaderWaitTimeout = time.Minute
	// taskPollInterval is the interval between checks whether stopped tasks have ended.
	taskPollInterval = 200 * time.Millisecond
)

// callManager calls f with a client for one of the swarm's managers. While no manager responds, it retries for up to
// leaderWaitTimeout.
func (s MoveOperations) callManager(ctx context.Context, f func(context.Context, *engine.Client) error) error {
	for until := time.Now().Add(leaderWaitTimeout); ; {
		err := reach.EachManager(ctx, s.swarm, func(m ports.Manager) error {
			return s.effects.Reach.OnEngineFor(ctx, m.Name, reach.SlowEngineCallTimeout,
				func(ctx context.Context, c *engine.Client) error { return reach.OfSwarm(ctx, c, s.swarm, f) })
		})
		if !errors.Is(err, ports.ErrNoManager) || time.Now().After(until) || wait.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

// moveLock stores the lock of a move in a label of the swarm, for package clusterlock.
type moveLock struct{ MoveOperations }

func (l moveLock) Change(ctx context.Context, change func(string) (string, bool)) error {
	return l.callManager(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, state.MoveLockLabel, change)
	})
}

// Lock takes the swarm's move lock for owner. It fails if another cut-over holds the lock.
func (s MoveOperations) Lock(ctx context.Context, owner string) (ports.ClusterLock, error) {
	options := clusterlock.Options{Owner: owner, Run: "cut-over", Nonce: s.effects.Locks.Nonce}
	held, err := clusterlock.Take(ctx, moveLock{s}, options)
	if other := (*clusterlock.HeldError)(nil); errors.As(err, &other) {
		return nil, fmt.Errorf("another cut-over is in progress: %s", other.Lock.Owner)
	} else if err != nil {
		return nil, err
	}
	return held, nil
}

// WriteMoveRecord writes the record of a move to a label of the swarm, or removes the record if m is nil.
func (s MoveOperations) WriteMoveRecord(ctx context.Context, m *state.Move) error {
	value := ""
	if m != nil {
		value = m.Label()
	}
	return s.callManager(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.ChangeLabel(ctx, state.MoveLabel, func(string) (string, bool) { return value, true })
	})
}

// forEachService calls f concurrently for each service in list, with a client for a manager. Services that the swarm
// does not have are skipped.
func (s MoveOperations) forEachService(
	ctx context.Context, list []state.MovedService, f func(context.Context, *engine.Client, state.MovedService) error,
) error {
	return scaling.ForEachExistingService(list, func(o state.MovedService) error {
		if err := s.callManager(ctx, func(ctx context.Context, c *engine.Client) error { return f(ctx, c, o) }); err != nil {
			return fmt.Errorf("service %s: %w", o.Name, err)
		}
		return nil
	})
}

// moveWorkloadStopTimeout is how long the tasks and containers of a move may take to stop.
const moveWorkloadStopTimeout = 15 * time.Minute

// StopWorkloads stops the move's services, and those of its standalone containers that are on the given nodes, and waits until
// the tasks have ended. It marks the services so that no other run scales them up. It calls onUnsaved for each workload
// that may lose writes, like ports.Stop.Unsaved. A new node that can't start a holder does not prevent a return to the
// old ones.
func (s MoveOperations) StopWorkloads(
	ctx context.Context, m *state.Move, nodes []string, isReturn bool, onUnsaved func(string, error) error,
) error {
	all := ports.Workloads{Containers: map[string][]string{}}
	scales := map[string]string{}
	for _, o := range m.Stopped() {
		all.Services = append(all.Services, o.Name)
		scales[o.Name] = o.Scale
	}
	for _, node := range nodes {
		isOnNode := func(o state.MovedContainer) bool { return o.Node == node }
		all.Containers[node] = containerNames(lists.Filter(m.Containers, isOnNode))
		if _, err := s.effects.Scaling.KeepVolumes(ctx, node, all.Services); err != nil {
			return err
		}
	}
	halt := func(ctx context.Context, some ports.Workloads) error {
		err := s.callManager(ctx, func(ctx context.Context, c *engine.Client) error {
			ctx, err := c.ReadAhead(ctx, some.Services...)
			if err != nil {
				return err
			}
			return scaling.ScaleToZeroAndMarkWaiting(ctx, c, some.Services, "move "+m.ID, scales)
		})
		if err != nil {
			return err
		}
		return errors.Join(parallel.Map(nodes, reach.MaxConcurrentNodes, func(node string) error {
			return s.effects.Reach.OnEngineFor(ctx, node,
				moveWorkloadStopTimeout, func(ctx context.Context, c *engine.Client) error {
					return s.effects.Scaling.ContainerControllerOn(node, c).SaveDefinitionsAndStop(ctx, some.Containers[node])
				})
		})...)
	}
	stop := ports.Stop{Workloads: all, Nodes: nodes, RunsOn: nodes, RestoreID: m.ID, Unsaved: onUnsaved, Halt: halt}
	if isReturn {
		stop.BestEffortOn = nodes
	}
	err := s.effects.Scaling.Stop(ctx, stop)
	for until := time.Now().Add(moveWorkloadStopTimeout); err == nil; err = wait.Sleep(ctx, taskPollInterval) {
		haveEnded, seen, err := s.effects.Scaling.Withheld(ctx, ports.DataRestore{Shape: s.swarm, Services: all.Services})
		switch {
		case err == nil && haveEnded:
			return nil
		case err != nil && !errors.Is(err, ports.ErrNoManager):
			return err
		case time.Now().After(until):
			return cmp.Or(err, fmt.Errorf("after %s there are %s", words.Span(moveWorkloadStopTimeout), seen))
		}
	}
	return err
}

// HoldTargetVolumesThen calls stop once the volumes are held that a return leaves on the given target nodes. Their
// holders outlast the return. It calls onUnheld for each node on which they don't start, and calls stop all the same.
func (s MoveOperations) HoldTargetVolumesThen(
	ctx context.Context, m *state.Move, nodes []string, onUnheld func(string, error), stop func(context.Context) error,
) error {
	holds, successors := map[string][]ports.PruneProtectionRequest{}, m.Successors()
	for _, node := range nodes {
		isRestoredHere := func(o state.MovedContainer) bool { return o.IsHeld && successors[o.Node] == node }
		holds[node] = []ports.PruneProtectionRequest{{
			AbandonedMoveID:        m.ID,
			ServiceNames:           lists.Map(m.Stopped(), func(o state.MovedService) string { return o.Name }),
			ContainerNames:         containerNames(lists.Filter(m.Containers, isRestoredHere)),
			IncludesAllTaskVolumes: m.Whole || m.ReplacesNodes(),
		}}
	}
	return s.effects.Scaling.Stop(ctx, ports.Stop{Nodes: nodes, BestEffortOn: nodes, Holds: holds, Unheld: onUnheld,
		Halt: func(ctx context.Context, _ ports.Workloads) error { return stop(ctx) }})
}

// SetPlacementConstraints sets the placement constraints of each service in the move to what constraintsOf returns for that
// service.
func (s MoveOperations) SetPlacementConstraints(
	ctx context.Context, m *state.Move, constraintsOf func(state.MovedService) []string,
) error {
	return s.forEachService(ctx, m.Services, func(ctx context.Context, c *engine.Client, o state.MovedService) error {
		return c.ReplaceUserPlacementConstraints(ctx, o.Name, constraintsOf(o))
	})
}

// RevertImagesAndVolumes gives the stopped services the image references and anonymous volumes that they had on their source
// nodes.
func (s MoveOperations) RevertImagesAndVolumes(ctx context.Context, m *state.Move) error {
	return s.forEachService(ctx, m.Stopped(), func(ctx context.Context, c *engine.Client, o state.MovedService) error {
		return c.PrepareMovedServiceForOldNode(ctx, o)
	})
}

// SetServiceHostnames gives each stopped service the hostname under which its data on the given nodes was written, if the data
// depends on the hostname.
func (s MoveOperations) SetServiceHostnames(ctx context.Context, m *state.Move, nodes []string) error {
	return s.callManager(ctx, func(ctx context.Context, c *engine.Client) error {
		c.Hostnames = s.effects.Reach.DataHostnameFinderOn(nodes...)
		return c.MatchServiceHostnamesToData(ctx, lists.Map(m.Stopped(), func(o state.MovedService) string { return o.Name }))
	})
}

// StartServices scales the stopped services back up, each on the node that holds its data. The map homes gives that
// node's ID for the name of each source node. A second call removes the temporary placement constraints from the
// services that run.
func (s MoveOperations) StartServices(ctx context.Context, m *state.Move, homes map[string]string) error {
	return s.forEachService(ctx, m.Stopped(), func(ctx context.Context, c *engine.Client, o state.MovedService) error {
		ctx, err := c.ReadAhead(ctx, o.Name)
		if err != nil {
			return err
		}
		return c.ReleaseService(ctx, o.Name, o.Scale, state.Home(homes[o.Home]))
	})
}

// Drain drains an old node after holding the services that it still runs. mustAnswer is false for a host that is known
// not to answer.
func (s MoveOperations) Drain(ctx context.Context, node, nodeID string, mustAnswer bool) error {
	stop := ports.Stop{Nodes: []string{node}, Holds: map[string][]ports.PruneProtectionRequest{node: {{EachService: true}}},
		Halt: func(ctx context.Context, _ ports.Workloads) error {
			return s.SetAvailability(ctx, nodeID, state.AvailabilityDrain)
		}}
	if mustAnswer {
		stop.RunsOn = stop.Nodes
	}
	return s.effects.Scaling.Stop(ctx, stop)
}

// SetAvailability sets a node's availability, such as "active" or "drain". A node that the swarm does not have is no
// error.
func (s MoveOperations) SetAvailability(ctx context.Context, nodeID, availability string) error {
	err := s.callManager(ctx, func(ctx context.Context, c *engine.Client) error {
		return c.UpdateNode(ctx, nodeID, engine.NodeChange{Availability: &availability})
	})
	if errors.Is(err, engine.ErrNoSuchNode) {
		return nil
	}
	return err
}

// forEachSourceNode calls f concurrently for each source node that has standalone containers in the move, with a client
// for that node and its containers.
func (s MoveOperations) forEachSourceNode(
	ctx context.Context, m *state.Move, f func(context.Context, *engine.Client, []state.MovedContainer) error,
) error {
	byNode := words.GroupBy(m.Containers, func(c state.MovedContainer) string { return c.Node })
	return errors.Join(parallel.Map(byNode, reach.MaxConcurrentNodes, func(list []state.MovedContainer) error {
		return s.effects.Reach.OnEngineFor(ctx, list[0].Node, moveWorkloadStopTimeout,
			func(ctx context.Context, c *engine.Client) error { return f(ctx, c, list) })
	})...)
}

func containerNames(list []state.MovedContainer) []string {
	return lists.Map(list, func(c state.MovedContainer) string { return c.Name })
}

// ReadRestartPolicies reads the restart policy of each standalone container in the move from its engine, and stores the
// policy in m.
func (s MoveOperations) ReadRestartPolicies(ctx context.Context, m *state.Move) error {
	return s.forEachSourceNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		err := c.FillInRestartPolicies(ctx, list)
		for _, read := range list {
			at := slices.IndexFunc(m.Containers, func(o state.MovedContainer) bool {
				return o.Node == read.Node && o.Name == read.Name
			})
			m.Containers[at].Restart, m.Containers[at].Retries = read.Restart, read.Retries
		}
		return err
	})
}

// DisableContainerRestarts clears the restart policies of the move's containers on the source nodes, so that they don't start
// when their host reboots.
func (s MoveOperations) DisableContainerRestarts(ctx context.Context, m *state.Move) error {
	return s.forEachSourceNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		return c.RestoreOrDisableRestartPolicies(ctx, list, false)
	})
}

// StartContainers restores the restart policies of the move's containers on the source nodes, and starts those that
// were running. A container that fails to start is no error here; the caller's wait for the containers reports it.
func (s MoveOperations) StartContainers(ctx context.Context, m *state.Move) error {
	return s.forEachSourceNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		err := c.RestoreOrDisableRestartPolicies(ctx, list, true)
		running := containerNames(lists.Filter(list, func(o state.MovedContainer) bool { return o.Running }))
		_, failure := s.effects.Scaling.ContainerControllerOn(list[0].Node, c).StartOrRecreate(ctx, running, m.ID)
		// The policies are set again, because a container that had to be recreated may lack its policy.
		return errors.Join(err, failure, c.RestoreOrDisableRestartPolicies(ctx, list, true))
	})
}

// RenameSourceContainers renames the moved containers that remain on the source nodes, as a restore does with containers
// that it replaces. It is meant for source nodes that stay in use.
func (s MoveOperations) RenameSourceContainers(ctx context.Context, m *state.Move) error {
	return s.forEachSourceNode(ctx, m, func(ctx context.Context, c *engine.Client, list []state.MovedContainer) error {
		return c.StopAndRenameContainers(ctx, lists.Filter(list, func(o state.MovedContainer) bool { return o.IsHeld }), m.ID)
	})
}

// RunningContainers returns the containers that are running on a node.
func (s MoveOperations) RunningContainers(ctx context.Context, node string) (list []state.Container, err error) {
	return reach.QueryEngine(ctx, s.effects.Reach, node, reach.SlowEngineCallTimeout, (*engine.Client).Running)
}

// ClearTargetNode removes the containers that the move has restored on a target node. If the whole swarm was being moved, the
// node also leaves the new swarm, and the call waits for the node's tasks to end.
func (s MoveOperations) ClearTargetNode(ctx context.Context, m *state.Move, at ports.Shape) error {
	successors := m.Successors()
	err := s.effects.Scaling.OnEngineAfterGuardCheck(ctx, at, func(ctx context.Context, c *engine.Client) error {
		return c.RemoveRestoredContainers(ctx, lists.Filter(m.Containers, func(o state.MovedContainer) bool {
			return o.IsHeld && successors[o.Node] == at.Node
		}))
	})
	if err != nil || !m.Whole {
		return err
	}
	guard := host.Guard{Cluster: at.Cluster, Token: at.Token, MachineID: at.Host.MachineID}
	err = s.effects.Reach.GuardedEngine(ctx, at.Node, guard, func(ctx context.Context, c *engine.Client) error {
		return c.Leave(ctx, true)
	})
	if err != nil && !errors.Is(err, engine.ErrNotInSwarm) {
		return err
	}
	return s.effects.Scaling.AwaitContainersStopped(ctx, at.Node, moveWorkloadStopTimeout, func(o state.Container) bool {
		return o.TaskID != ""
	})
}
