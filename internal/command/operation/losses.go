package operation

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// Losses observes the cluster, and returns what each loss would cost.
func (s *Session) Losses(ctx context.Context) (*loss.Table, error) {
	o := observe.Options{Storage: true}
	for _, r := range s.cfg.Repositories { // one on a share outlasts its host
		if dir, isLocal := strings.CutPrefix(r.URL, "file://"); isLocal {
			o.Paths = append(o.Paths, dir)
		}
	}
	st, err := s.ObserveWith(ctx, o)
	if err != nil {
		return nil, err
	}
	in := plan.Input{Config: s.cfg, State: st, Now: s.Now().UTC()}
	in.HelperSystems, in.HelperLacks = helpersFor(st)
	table, err := loss.Of(in, nodeHere(s.cfg, st))
	if err != nil {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-if-lost needs a working swarm", Detail: "It does not work now.", Remedy: "to see why: requeen status"}
	}
	return table, nil
}
