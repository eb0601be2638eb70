// Package reach is the way of all rooms to hosts, engines, managers, volumes and repositories.
package reach

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

// Reach has the connections of one run. Its methods may be called side by side.
type Reach struct {
	Options
	Sources *source.Reader
	Cache   repository.Cache
	// volumeOptions are those of the volumes that were read, in memory only.
	volumeOptions parallel.Table[volumeKey, map[string]string]
}

// New makes a Reach. Nothing is contacted.
func New(o Options) *Reach {
	r := &Reach{Options: o}
	r.Sources = source.New(doors{r})
	return r
}

// NodesAtOnce is how many engines are asked for definitions side by side.
const NodesAtOnce = 16

func IsAny(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// ForceTimeout bounds one init or join: an engine takes up to 20 s to say that it
// goes on in the background.
const ForceTimeout = 60 * time.Second

// OnHost calls f with the node's host.
func (r *Reach) OnHost(node string, f func(*host.Host) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	return f(h)
}

// OnNode puts a node's name before an error that does not begin with it.
func OnNode(node string, err error) error {
	if strings.HasPrefix(err.Error(), node+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", node, err)
}

func EngineSilent(err error) bool {
	return errors.Is(err, engine.ErrUnreachable) || errors.Is(err, engine.ErrUndecided)
}

// CallTimeout bounds one call to an engine's API: a swarm call without a
// leader blocks for 20 s, and by then another manager has been asked.
const CallTimeout = 8 * time.Second

func (r *Reach) Host(node string) (*host.Host, error) {
	h, ok := r.Pool.Host(node)
	if !ok {
		return nil, fmt.Errorf("%s: the configuration gives no connection to this node", node)
	}
	return h, nil
}

// OnEngine calls f with a client of the node's engine.
func (r *Reach) OnEngine(ctx context.Context, node string, f func(context.Context, *engine.Client) error) error {
	return r.OnEngineFor(ctx, node, CallTimeout, f)
}

// OnEngineFor is onEngine for calls that take longer than a look.
func (r *Reach) OnEngineFor(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	client, err := engine.New(func(ctx context.Context) (net.Conn, error) { // all of it within limit: a login may hang
		socket, err := h.EngineSocket(ctx, r.Nodes[node].Service)
		if err != nil {
			return nil, err
		}
		return h.DialSocket(ctx, socket)
	})
	if err != nil {
		return OnNode(node, err)
	}
	defer client.Close()
	client.Node = node
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := f(ctx, client); err != nil {
		return OnNode(node, err)
	}
	return nil
}

// FromEngine is onEngineFor for a method of the client that has a result.
func FromEngine[T any](ctx context.Context, r *Reach, node string, limit time.Duration, method func(*engine.Client, context.Context) (T, error)) (result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) (err error) {
		result, err = method(c, ctx)
		return err
	})
	return result, err
}

// Operator is the machine that runs requeen.
type Operator struct{}

const (
	// baseMemory is set aside for the run itself, and for the restic that checks a snapshot.
	baseMemory = 160 << 20
	// archiveMemory is what one node's full archive takes: a compressor, the parts of an upload, and ssh.
	archiveMemory = 48 << 20
)

// NodesAtOnce lets the transfers take half of the free memory.
func (Operator) NodesAtOnce(areArchives bool) int {
	perNode := restic.MemoryPerHost()
	if areArchives {
		perNode = max(perNode, archiveMemory)
	}
	return int((process.FreeMemory()/2 - baseMemory) / perNode)
}

// IsOperator reports whether a host has this machine's ID.
func (Operator) IsOperator(h state.Host) bool {
	id, err := os.ReadFile("/etc/machine-id")
	return err == nil && h.MachineID != "" && strings.TrimSpace(string(id)) == h.MachineID
}

// WithSwarmID is FromEngine that also returns the ID of the engine's swarm.
func WithSwarmID[T any](ctx context.Context, r *Reach, node string, limit time.Duration, method func(*engine.Client, context.Context) (T, error)) (swarmID string, result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if swarmID = info.ClusterID; err == nil {
			result, err = method(c, ctx)
		}
		return err
	})
	return swarmID, result, err
}
