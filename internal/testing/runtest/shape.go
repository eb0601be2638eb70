package runtest

import (
	"context"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/schema"
)

// Declared declares the world's hosts as they are made, which declare may change.
func Declared(w *applytest.World, declare func(*schema.Config)) *schema.Config {
	c := Config(w)
	c.Backups = nil
	for i := range c.Nodes {
		if !strings.HasPrefix(c.Nodes[i].Name, "m") {
			c.Nodes[i].Role = schema.RoleWorker
		}
	}
	c.Recovery = &schema.Recovery{UnlockKeyTo: schema.UnlockKeyTo{Command: "keep"}}
	declare(c)
	return c
}

func NodeOf(c *schema.Config, name string) *schema.Node {
	for i := range c.Nodes {
		if c.Nodes[i].Name == name {
			return &c.Nodes[i]
		}
	}
	return nil
}

// SeenAs lets every look show something else than there is.
type SeenAs struct {
	ports.Observer
	Edit func(*state.State)
}

func (s SeenAs) Observe(ctx context.Context) (*state.State, error) {
	st, err := s.Observer.Observe(ctx)
	if err == nil {
		s.Edit(st)
	}
	return st, err
}

func (s SeenAs) ObserveEngines(ctx context.Context) (*state.State, error) { return s.Observe(ctx) }
func (s SeenAs) ObserveStorage(ctx context.Context) (*state.State, error) { return s.Observe(ctx) }
