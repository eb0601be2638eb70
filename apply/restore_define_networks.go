package apply

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// connectNeighbours makes the step's connections. One that fails keeps no application down, and fails the run at its end.
func (t *task) connectNeighbours(ctx context.Context) error {
	connector, can := t.Applications.(ports.Connector)
	if !can {
		return errors.New("nothing here can connect services or containers to networks")
	}
	for _, c := range t.step.Adapt.Connections {
		if t.failures().Has(restore.ApplicationPrefix + c.For) {
			continue
		}
		a := c.Attachment
		err := t.tellSwarm(ctx, "Connecting "+a.Name, func(ctx context.Context) error {
			s := t.shape()
			if a.Node != "" {
				s.Node, s.Host = a.Node, t.host(a.Node)
			}
			return connector.Connect(ctx, s, a)
		})
		switch {
		case err == nil:
			t.note(t.step, "%s is on the network %s again", a.Name, a.Network)
		case !t.ends(ctx, err):
			err = t.complain(fmt.Sprintf("The network %s lacks %s: %s. Once that is fixed: %s", a.Network, a.Name, words.Clause(diag.Hide(whatHappened(err))), c.Command()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
