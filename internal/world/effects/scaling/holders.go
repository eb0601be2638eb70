package scaling

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// holderContainersTimeout returns the timeout for starting or removing the holder containers of the given number of workloads.
func holderContainersTimeout(workloads int) time.Duration {
	return time.Duration(2+workloads) * reach.EngineCallTimeout
}

// assumedWorkloadsPerNode determines the timeout for holding all workloads of a node, whose number only its engine knows.
const assumedWorkloadsPerNode = 50

// holdBeforeStop starts the holders that a stop needs on all its nodes. A node whose holders don't start is passed
// over, unless the caller or the node's engine knows of a running workload that would stop there.
func (scaler *Scaler) holdBeforeStop(ctx context.Context, s ports.Stop) error {
	failures := parallel.Map(s.Nodes, parallel.Unlimited, func(node string) error {
		return scaler.startHolders(ctx, node, s.HoldsOn(node))
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for i, node := range s.Nodes {
		err := failures[i]
		endsWorkload := errors.Is(err, engine.ErrNoHolder) || slices.Contains(s.RunsOn, node)
		if err != nil && endsWorkload && !slices.Contains(s.BestEffortOn, node) {
			return diag.Diagnostic{Severity: diag.Error, Code: diag.NoHolder, Node: node,
				Summary: "The volumes and images on " + node + " can't be protected from a prune",
				Detail: "The idle container that keeps them in use did not start, so the step has stopped nothing: " +
					words.Sentence(diag.Hide(strings.ReplaceAll(err.Error(), "\n", "; "))),
				Remedy: diag.Remedy(diag.NoHolder)}
		}
	}
	for i, node := range s.Nodes {
		if failures[i] != nil && s.Unheld != nil {
			s.Unheld(node, failures[i])
		}
	}
	return nil
}

// StartHolders starts idle containers on a node that keep the volumes and images in h in use, so that a prune does not
// delete them. It implements ports.Stopper.
func (scaler *Scaler) StartHolders(ctx context.Context, node string, h ports.PruneProtectionRequest) error {
	return scaler.startHolders(ctx, node, []ports.PruneProtectionRequest{h})
}

func (scaler *Scaler) startHolders(ctx context.Context, node string, requests []ports.PruneProtectionRequest) error {
	if len(requests) == 0 || scaler.Reach.InDrillSandbox { // nothing is pruned in a drill's sandbox
		return nil
	}
	machine, err := scaler.Reach.Host(node)
	if err != nil {
		return err
	}
	workloads := 0
	holds := lists.Map(requests, func(h ports.PruneProtectionRequest) engine.PruneProtection {
		workloads += max(1, len(h.ContainerNames)+len(h.LoadedImages))
		if h.EachService || h.EachContainer || h.IncludesAllTaskVolumes {
			workloads += assumedWorkloadsPerNode
		}
		return engine.PruneProtection{
			Owner: h.Owner(), ContainerNames: h.ContainerNames, IncludesContainerImages: h.IncludesContainerImages,
			IncludesAllTaskVolumes: h.IncludesAllTaskVolumes, Volumes: h.Volumes, UnusedLoadedImageRefs: h.LoadedImages,
			EachService: h.EachService, EachContainer: h.EachContainer, ServiceNames: h.ServiceNames,
		}
	})
	timeout := reach.SlowEngineCallTimeout + holderContainersTimeout(workloads) // a prune may cause several attempts
	return scaler.Reach.OnEngineFor(ctx, node, timeout, func(ctx context.Context, c *engine.Client) error {
		findSleep := sync.OnceValues(func() (state.Program, error) { return machine.ProgramWithLibraries(ctx, "sleep") })
		return c.ProtectFromPrune(ctx, findSleep, holds...)
	})
}

// ListHolders returns the services and restores whose images or volumes a holder container protects from pruning on a
// node. It implements ports.Stopper.
func (scaler *Scaler) ListHolders(ctx context.Context, node string) ([]state.PlaceholderContainerOwner, error) {
	return reach.QueryEngine(ctx, scaler.Reach, node, reach.EngineCallTimeout, (*engine.Client).PruneProtectionOwners)
}

// ReleaseHolders removes the holder containers of the given services or restores from a node, which ends their
// protection from pruning. It implements ports.Stopper.
func (scaler *Scaler) ReleaseHolders(ctx context.Context, node string, owners []state.PlaceholderContainerOwner) error {
	return scaler.Reach.OnEngineFor(ctx, node, holderContainersTimeout(len(owners)),
		func(ctx context.Context, c *engine.Client) error { return c.ReleasePruneProtection(ctx, owners) })
}
