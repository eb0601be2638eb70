// Package status is the command status: it observes, has package status judge, and writes the result to the
// terminal, a file of metrics or a page, once or repeatedly.
package status

import (
	"context"

	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	Config() *schema.Config
	Judge(ctx context.Context, t status.Thresholds) (*status.Report, error)
	JudgeWith(ctx context.Context, t status.Thresholds, sizes *operation.RepositorySizes) (*status.Report, error)
	Losses(ctx context.Context) (*loss.Table, error)
	Open() (err error)
	Seen() *state.State
}

// Monitor shows the state of a cluster.
type Monitor struct {
	*operation.Options
	session
}

// New returns the Monitor of a session.
func New(s *operation.Session) *Monitor { return &Monitor{Options: &s.Options, session: s} }
