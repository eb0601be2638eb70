package applytest

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
)

var _ ports.Objects = (*Process)(nil)

// Objects are the single objects of the swarm, as secret.NAME, each with how often it was made.
type Objects struct {
	Made map[string]int
	// Taken has another content than the backup's.
	Taken []string
}

// BringBack is ports.Objects'. It makes one after the other, and can be cut between any two.
func (p *Process) BringBack(_ context.Context, o ports.ObjectsBack, told func(done int)) error {
	if p.w.Objects.Made == nil {
		p.w.Objects.Made = map[string]int{}
	}
	for i, object := range o.Objects {
		name := o.Kind + "." + object.Name
		err := p.w.call("BringBack", o.Node, func() error {
			if slices.Contains(p.w.Objects.Taken, name) {
				return &ports.NameTakenError{Text: "another " + name + " was made"}
			}
			if a := p.w.Apps[object.Name]; a != nil && o.Kind == "service" {
				a.Spec = o.Backup
			}
			if p.w.Objects.Made[name] == 0 {
				p.w.Objects.Made[name]++
			}
			return nil
		})
		if err != nil {
			return err
		}
		told(i + 1)
	}
	return nil
}
