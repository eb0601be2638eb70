// Package cleanup is the command host cleanup: it lists what restores have set aside, asks, takes the locks,
// observes again, and deletes what may still go.
package cleanup

import (
	"context"

	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	Config() *schema.Config
	Effects() reach.Options
	InTurn(ctx context.Context, try func() error) error
	LockAll(ctx context.Context, world operation.Locker, st *state.State, run string, repositories []string, goesOn func(repository string, err error) bool) (token uint64, release func(), err error)
	NoUnfinished() error
	ObserveHolders(ctx context.Context) (*state.State, error)
	Open() (err error)
	ReportUnseen(st *state.State, nodes []string) bool
}

// Cleaner deletes leftovers on hosts.
type Cleaner struct {
	*operation.Options
	session
}

// New returns the Cleaner of a session.
func New(s *operation.Session) *Cleaner { return &Cleaner{Options: &s.Options, session: s} }
