package scaling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// ContainerOperationTimeout is the timeout for an operation on a node's standalone containers, including the pulls of their
// images.
const ContainerOperationTimeout = 2 * time.Hour

// OnEngineAfterGuardCheck calls f with a client for the engine of s.Node, after the host's guard has confirmed that no
// newer run has taken over. The guard is not held during f, which may run for longer than a guard can last.
func (scaler *Scaler) OnEngineAfterGuardCheck(
	ctx context.Context, s ports.Shape, f func(context.Context, *engine.Client) error,
) error {
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	doNothing := func(context.Context, *engine.Client) error { return nil }
	if err := scaler.Reach.GuardedEngine(ctx, s.Node, guard, doNothing); err != nil {
		return err
	}
	return scaler.Reach.OnEngineFor(ctx, s.Node, ContainerOperationTimeout, f)
}

// StopContainers stops the named standalone containers on s.Node, and keeps their definitions on the host in case they
// are pruned.
func (scaler *Scaler) StopContainers(ctx context.Context, s ports.Shape, names []string) error {
	return scaler.OnEngineAfterGuardCheck(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return NodeContainerController{scaler, s.Node, c}.SaveDefinitionsAndStop(ctx, names)
	})
}

// StartContainers starts the named standalone containers on s.Node, and recreates any that were pruned. It returns an
// error message for each container that did not start, by name.
func (scaler *Scaler) StartContainers(ctx context.Context, s ports.Shape, names []string) (map[string]string, error) {
	problems := map[string]string{}
	return problems, scaler.OnEngineAfterGuardCheck(ctx, s, func(ctx context.Context, c *engine.Client) error {
		failures, err := NodeContainerController{scaler, s.Node, c}.StartOrRecreate(ctx, names, s.ID)
		for name, failure := range failures {
			problems[name] = diag.Hide(failure.Error())
			if reach.IsEngineUnresponsive(failure) {
				err = failure
			}
		}
		return cmp.Or(err, ctx.Err())
	})
}

// ContainerStates returns the current states of the named standalone containers on a node, by name.
func (scaler *Scaler) ContainerStates(
	ctx context.Context, node string, names []string,
) (states map[string]state.ContainerState, err error) {
	return reach.QueryEngine(ctx, scaler.Reach, node, reach.EngineCallTimeout,
		func(c *engine.Client, ctx context.Context) (map[string]state.ContainerState, error) {
			return c.ContainerStates(ctx, names)
		})
}

// CreationOrderIndexes returns the indexes of list in the order in which the containers must be created: each comes after
// the containers whose namespaces or volumes it shares.
func CreationOrderIndexes(list []engine.ContainerRecreation) (order []int) {
	isVisited := make([]bool, len(list))
	var visit func(i int)
	visit = func(i int) {
		if i < 0 || isVisited[i] {
			return
		}
		isVisited[i] = true
		for _, owner := range slices.Sorted(maps.Values(list[i].Owners)) {
			visit(slices.IndexFunc(list, func(o engine.ContainerRecreation) bool { return o.Name == owner }))
		}
		order = append(order, i)
	}
	for i := range list {
		visit(i)
	}
	return order
}

// NodeContainerController stops and starts the standalone containers of one node. Hosting panels prune stopped containers, so
// the host keeps each container's definition until the container has started again.
type NodeContainerController struct {
	scaler *Scaler
	node   string
	engine *engine.Client
}

// ContainerControllerOn returns a value that stops and starts the standalone containers of a node through its engine client c.
func (scaler *Scaler) ContainerControllerOn(node string, c *engine.Client) NodeContainerController {
	return NodeContainerController{scaler, node, c}
}

// maxStartRounds is the maximum number of rounds in which containers are started. A container can be pruned while it
// waits for others to start, and is then recreated in the next round.
const maxStartRounds = 3

// SaveDefinitionsAndStop saves the definitions of the named containers on their host, and then stops the containers.
func (s NodeContainerController) SaveDefinitionsAndStop(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	definitions, err := s.engine.ContainerDefinitionsByName(ctx, names)
	if err != nil {
		return err
	}
	var list []engine.ContainerRecreation
	for name, d := range definitions {
		list = append(list, engine.ContainerRecreation{Definition: d, Name: name})
	}
	if err := s.SaveDefinitions(ctx, list); err != nil {
		return err
	}
	return s.engine.StopContainers(ctx, names)
}

// SaveDefinitions saves the definitions of containers on their host, so that Start can recreate a container that was
// pruned.
func (s NodeContainerController) SaveDefinitions(ctx context.Context, list []engine.ContainerRecreation) error {
	var lines strings.Builder
	for _, r := range list {
		if err := json.NewEncoder(&lines).Encode(r); err != nil {
			return err
		}
	}
	return s.scaler.Reach.OnHost(s.node, func(h host.Machine) error {
		names := lists.Map(list, func(r engine.ContainerRecreation) string { return r.Name })
		return h.SaveContainerDefinitions(ctx, names, lines.String())
	})
}

// StartOrRecreate starts the named containers. It first recreates those that were removed or need a different hostname. It
// returns the error of each container that did not start, by name.
func (s NodeContainerController) StartOrRecreate(ctx context.Context, names []string, runID string) (map[string]error, error) {
	h, err := s.scaler.Reach.Host(s.node)
	if err != nil {
		return nil, err
	}
	s.engine.Hostnames = s.scaler.Reach.DataHostnameFinderOn(s.node)
	failures := map[string]error{}
	pending := names
	for try := range maxStartRounds {
		states, err := s.engine.ContainerStates(ctx, names)
		if err != nil {
			return nil, err
		}
		gone := lists.Filter(names, func(name string) bool { _, isThere := states[name]; return !isThere })
		if try > 0 {
			pending = gone
		}
		if len(pending) == 0 {
			break
		}
		if err := s.recreateFromSavedDefinitions(ctx, h, gone, failures); err != nil {
			return nil, err
		}
		unnamed, err := s.engine.MatchContainerHostnamesToData(ctx, pending, runID)
		if err != nil {
			return nil, err
		}
		maps.Copy(failures, unnamed)
		startable := lists.Filter(pending, func(name string) bool { return unnamed[name] == nil })
		unstarted, err := s.engine.StartContainers(ctx, startable)
		if err != nil {
			return nil, err
		}
		maps.Copy(failures, unstarted)
	}
	started := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return failures[name] != nil })
	_ = h.DeleteContainerDefinitions(ctx, started) // if this fails, the next stop overwrites the definitions
	return failures, nil
}

// recreateFromSavedDefinitions creates the named containers from the definitions that their host has saved. It sets or
// clears each container's entry in failures.
func (s NodeContainerController) recreateFromSavedDefinitions(
	ctx context.Context, h host.Machine, names []string, failures map[string]error,
) error {
	lines, err := h.ReadContainerDefinitions(ctx, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		failures[name] = errors.New("it was removed, and its host has not kept its definition")
	}
	var list []engine.ContainerRecreation
	for line := range strings.Lines(lines) {
		r := engine.ContainerRecreation{Login: h.RegistryLogin}
		if json.Unmarshal([]byte(line), &r) == nil {
			list = append(list, r)
		}
	}
	for _, i := range CreationOrderIndexes(list) {
		delete(failures, list[i].Name)
		if err := s.engine.RecreatePrunedContainer(ctx, list[i]); err != nil {
			failures[list[i].Name] = fmt.Errorf("it was removed, and can't be recreated: %w", err)
		}
	}
	return nil
}
