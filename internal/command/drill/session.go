// Package drill tries whether a backup comes back, away from production.
//
//  1. command.go takes the applications that a user names. turns.go takes those whose turn it is in a scheduled run.
//  2. application.go starts a sandbox on a node, and runs an ordinary restore of one application in it.
//  3. judge.go checks tasks, ports and a page, and rows.go the databases: proved, failed, or not judged.
//  4. record.go stores that proof in the repository, where package verdict reads it.
//
// Without -only, backup.go starts the swarm of a backup in a second engine, and unpacks its data.
package drill

import (
	"context"

	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	Config() *schema.Config
	Effects() reach.Options
	Host(node string) (host.Machine, bool)
	Isolated(cfg *schema.Config, pool host.Machines, b *state.Backup, images []string) *operation.Session
	JournalRoot() string
	Open() (err error)
	OpenRepositories(ctx context.Context, only, into string) (catalog.Catalog, error)
	Outcome() operation.Outcome
	Reader() *effects.World
	Side(cfg *schema.Config) *operation.Session
}

// Driller runs the drills of one command.
type Driller struct {
	*operation.Options
	session
}

// New returns the Driller of a session.
func New(s *operation.Session) *Driller { return &Driller{Options: &s.Options, session: s} }
