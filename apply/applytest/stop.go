package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
)

var _ ports.Stopper = (*Process)(nil)

// Stop takes the last of several services for the database of all other workloads.
func (p *Process) Stop(ctx context.Context, s ports.Stop) error {
	if n := len(s.Services); n > 1 {
		if err := s.Halt(ctx, ports.Workloads{Services: s.Services[:n-1], Containers: s.Containers}); err != nil {
			return err
		}
	}
	return s.Halt(ctx, s.Workloads)
}
