//go:build lab

package scenario

import (
	"context"
	"crypto/rand"
	"os"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// keepsTheContract holds the real ports to the contract that the fake of the
// unit tests passes too.
func (s *swarm) keepsTheContract(t *testing.T) {
	cfg, ds := schema.Load(s.dir, schema.Options{Environ: os.Environ()})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	pool, err := host.NewPool(observe.Targets(cfg), host.Options{SSHConfigPath: s.lab.SSHConfig(), HelperPathList: program})
	must(t, err)
	defer pool.Close()
	node := "m2"
	if s.leader() == node {
		node = "m3"
	}
	world := effects.New(effectsOf(cfg, pool)).Ports()
	world.Observer, world.Clock = applytest.ObserverFunc(looking{cfg, pool}.Observe), passing{}
	applytest.Contract(t, applytest.Contracted{
		Ports:   world,
		Other:   effects.New(effectsOf(cfg, pool)).Ports().Archive,
		Rival:   effects.New(effectsOf(cfg, pool)).Locks,
		Cluster: cfg.Cluster.Name, Node: node, Repository: "local",
		NewID: func() string { return layout.NewBackupID(time.Now(), rand.Reader) },
	})
	s.allBack()
	s.nothingLeft()
}

func effectsOf(cfg *schema.Config, pool *host.Pool) reach.Options {
	o := reach.Options{Pool: pool, Nodes: map[string]reach.Node{}, Repositories: map[string]repository.Options{},
		ConfiguredUnlockKey: func() (string, bool) { return "", false }, Now: time.Now}
	for _, n := range cfg.Nodes {
		o.Nodes[n.Name] = reach.Node{Address: n.Address, Manager: n.Role == schema.RoleManager, MaxDockerDowntime: n.Engine.DownMax}
	}
	for _, r := range cfg.Repositories {
		o.Repositories[r.Name] = repository.Options{Name: r.Name, URL: r.URL, Cluster: cfg.Cluster.Name,
			Recipients: r.Recipients, IdentityFile: r.Identity}
	}
	return o
}

type looking struct {
	cfg  *schema.Config
	pool *host.Pool
}

func (l looking) Observe(ctx context.Context) (*state.State, error) {
	return observe.Read(ctx, l.cfg, l.pool, observe.Options{Now: time.Now})
}

// passing is time as it passes.
type passing struct{}

func (passing) Now() time.Time                         { return time.Now() }
func (passing) Slept() time.Duration                   { return 0 }
func (passing) After(d time.Duration) <-chan time.Time { return time.After(d) }
