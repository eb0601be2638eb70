package observe

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/schema"
)

// Targets says how each declared node's host is reached, for host.NewPool; a
// node without a connection has none.
func Targets(cfg *schema.Config) []ssh.Target {
	var list []ssh.Target
	for _, n := range cfg.Nodes {
		c := n.Connection
		if c.None {
			continue
		}
		t := ssh.Target{Name: n.Name, Become: c.Become, Local: c.Local, Patience: c.Timeout}
		if !c.Local {
			t.User, t.Host, t.Port = c.SSH.User, c.SSH.Host, c.SSH.Port
		}
		list = append(list, t)
	}
	return list
}

// Read looks at everything that cfg declares. pool holds the hosts of Targets.
// What could not be looked at is unknown in the state, with a Problem that says
// why; that is no error.
//
// The error is the context's, when it ended before the look did: the state then
// holds what was known by that time, the rest unknown.
func Read(ctx context.Context, cfg *schema.Config, pool host.MachineProvider, o Options) (*state.State, error) {
	if cfg == nil || pool == nil {
		return nil, errors.New("observe: a configuration and a pool of hosts are needed")
	}
	return read(ctx, cfg, wire(pool), o)
}

// wire joins the ports to the packages that reach the world.
func wire(pool host.MachineProvider) ports {
	return ports{
		machine: func(name string) (machine, bool) {
			h, ok := pool.Machine(name)
			return wiredHost{h}, ok
		},
		engine: func(node string, transport keepalive.Transport) (engineAPI, error) {
			c, err := engine.NewShared(transport)
			if err != nil {
				return nil, err
			}
			c.Node = node
			return c, nil
		},
		inspect:    raftdir.InspectCertificate,
		repository: openRepository,
		survey:     surveyHost,
		restic:     pool.LocalRestic,
	}
}

// wiredHost is a host with its answers in this package's form.
type wiredHost struct{ host.Machine }

// Probe asks the host.
func (w wiredHost) Probe(ctx context.Context, what probe) (facts, error) {
	f, err := w.Machine.Probe(ctx, host.ProbeOptions{Service: what.service, DataRoot: what.dataRoot, EngineRoot: what.engineRoot, Cluster: what.cluster, Zones: what.zones})
	return facts{
		host: f.Host, dataRoot: f.DataRoot, rootTold: f.RootTold, otherRoots: f.OtherRoots, rootGone: f.RootGone,
		socket: f.Socket, noSocket: f.SocketProblem, certificate: f.CertificatePEM, stateFile: f.StateFile,
		probedAt: f.ProbedAt,
	}, err
}

func openRepository(ctx context.Context, cluster string, d schema.Repository, o Options) (repositoryAPI, error) {
	r, err := repository.Open(ctx, repository.Options{
		Name: d.Name, URL: d.URL, AsOf: d.AsOf, Cluster: cluster, IsOfOriginal: d.IsReadOnly,
		Recipients: d.Recipients, Plaintext: d.Plaintext, IdentityFile: d.Identity,
		VerifyKeys: d.VerifyKeys, Seen: o.SeenRepositories, OpenStore: o.OpenStore,
		View: o.View, Reuse: repository.ReuseAnswers, CopiesDir: o.CopiesDir,
	})
	if err != nil {
		return nil, err
	}
	return struct {
		*repository.Repository
		*lock.Locker
	}{r, r.Lock()}, nil
}
