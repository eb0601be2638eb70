package scaling

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// StoppedContainers stops and starts the containers of a node. Panels prune stopped containers, so the host keeps the
// definition of each until it has started again.
type StoppedContainers struct {
	scaler *Scaler
	node   string
	engine *engine.Client
}

// Containers returns the containers of a node, whose engine c is.
func (scaler *Scaler) Containers(node string, c *engine.Client) StoppedContainers {
	return StoppedContainers{scaler, node, c}
}

// startTries bounds how often containers are made again that are pruned while they wait for others to start.
const startTries = 3

func (s StoppedContainers) Stop(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	definitions, err := s.engine.Definitions(ctx, names)
	if err != nil {
		return err
	}
	var list []engine.Recreation
	for name, d := range definitions {
		list = append(list, engine.Recreation{Definition: d, Name: name})
	}
	if err := s.Keep(ctx, list); err != nil {
		return err
	}
	return s.engine.StopContainers(ctx, names)
}

func (s StoppedContainers) Keep(ctx context.Context, list []engine.Recreation) error {
	var lines strings.Builder
	for _, r := range list {
		if err := json.NewEncoder(&lines).Encode(r); err != nil {
			return err
		}
	}
	h, err := s.scaler.Reach.Host(s.node)
	if err != nil {
		return err
	}
	return h.KeepStopped(ctx, lists.Map(list, func(r engine.Recreation) string { return r.Name }), lines.String())
}

// Start starts containers, and first makes those again that are gone or need another hostname. It returns the
// errors by their names.
func (s StoppedContainers) Start(ctx context.Context, names []string, runID string) (map[string]error, error) {
	h, err := s.scaler.Reach.Host(s.node)
	if err != nil {
		return nil, err
	}
	s.engine.Hostnames = s.scaler.Reach.HostnamesOn(s.node)
	failures, pending := map[string]error{}, names
	for try := range startTries {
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
		if err := s.recreate(ctx, h, gone, failures); err != nil {
			return nil, err
		}
		unnamed, err := s.engine.NameContainers(ctx, pending, runID)
		if err != nil {
			return nil, err
		}
		maps.Copy(failures, unnamed)
		unstarted, err := s.engine.StartContainers(ctx, lists.Filter(pending, func(name string) bool { return unnamed[name] == nil }))
		if err != nil {
			return nil, err
		}
		maps.Copy(failures, unstarted)
	}
	started := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return failures[name] != nil })
	_ = h.ForgetStopped(ctx, started) // the next stop replaces a definition that stays
	return failures, nil
}

// recreate makes containers from their kept definitions, and updates their failures.
func (s StoppedContainers) recreate(ctx context.Context, h *host.Host, names []string, failures map[string]error) error {
	lines, err := h.Stopped(ctx, names)
	if err != nil {
		return err
	}
	for _, name := range names {
		failures[name] = errors.New("it was removed, and its host has not kept its definition")
	}
	var list []engine.Recreation
	for line := range strings.Lines(lines) {
		r := engine.Recreation{Login: h.RegistryLogin}
		if json.Unmarshal([]byte(line), &r) == nil {
			list = append(list, r)
		}
	}
	for _, i := range OwnersFirst(list) {
		delete(failures, list[i].Name)
		if err := s.engine.RecreatePruned(ctx, list[i]); err != nil {
			failures[list[i].Name] = fmt.Errorf("it was removed, and can't be made again: %w", err)
		}
	}
	return nil
}
