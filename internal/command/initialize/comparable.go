package initialize

import (
	"encoding/json"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/schema"
)

// Comparable is what a configuration declares, as one text: without where it
// was read from, and with what is written out the same as what is left out.
func Comparable(cfg *schema.Config) string {
	c := *cfg
	c.Dir, c.Files, c.SHA256, c.Outside = "", nil, "", schema.Outside{}
	c.Cluster.Range, c.Cluster.Settings.Range = diag.Range{}, diag.Range{}
	c.Nodes = slices.Clone(c.Nodes)
	for i := range c.Nodes {
		n := &c.Nodes[i]
		n.Range, n.Connection.Range = diag.Range{}, diag.Range{}
	}
	c.Repositories = slices.Clone(c.Repositories)
	for i := range c.Repositories {
		c.Repositories[i].Range = diag.Range{}
		if len(c.Repositories[i].Recipients) == 0 {
			c.Repositories[i].Recipients = nil
		}
	}
	c.Backups = slices.Clone(c.Backups)
	for i := range c.Backups {
		b := &c.Backups[i]
		b.Range = diag.Range{}
		b.Applications = changed(b.Applications, func(a *schema.Applications) { a.Range = diag.Range{} })
		b.Keep = changed(b.Keep, func(k *schema.Keep) { k.Range = diag.Range{} })
		b.Schedule = changed(b.Schedule, func(s *schema.Schedule) { s.Range = diag.Range{} })
		b.Notify = changed(b.Notify, func(n *schema.Notify) { n.Range = diag.Range{} })
	}
	c.Recovery = changed(c.Recovery, func(r *schema.Recovery) { r.Range = diag.Range{} })
	text, err := json.Marshal(c) // plain data: only a channel or a function could fail
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// changed returns a changed copy of a block, or nil for none.
func changed[Block any](b *Block, change func(*Block)) *Block {
	if b == nil {
		return nil
	}
	c := *b
	change(&c)
	return &c
}
