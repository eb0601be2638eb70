// Package backup is the commands that work on stored backups, each in the file of its name.
//
//  1. The session opens the repositories, and package catalog finds the backup that an ID, a time or "latest" means.
//  2. list, show, diff, find, rows, files, dump and get read it, and change nothing. ui.go serves the same to a browser.
//  3. verify and pin write a note beside it. check.go tries a repository before its first use.
//  4. copy, import and remove change a repository under a lock (locks.go).
//
// backup run is in package schedule, and backup drill in package drill. A restore and a prune are plans.
package backup

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	AsOfCommand() string
	CanOpen(r schema.Repository, b *state.Backup) bool
	ClusterLocker(ctx context.Context, run string) operation.ClusterLocker
	Config() *schema.Config
	Effects() reach.Options
	InTurn(ctx context.Context, try func() error) error
	JournalRoot() string
	Judge(ctx context.Context, t status.Thresholds) (*status.Report, error)
	Load(environ ...string) error
	ObserveRepositories(ctx context.Context) []state.Repository
	ObserveWith(ctx context.Context, o observe.Options) (*state.State, error)
	Open() (err error)
	OpenRepositories(ctx context.Context, only, into string) (catalog.Catalog, error)
	OpenToRead(ctx context.Context, only string) (catalog.Catalog, error)
	PlanRestoreOf(ctx context.Context, repository, id string) (onto, why string, err error)
	ResolveAsOf(repositories []schema.Repository) error
	RestoreChecker(ctx context.Context) func(message string) string
	Restores(now time.Time) (ids []string)
	Side(cfg *schema.Config) *operation.Session
	SuggestAsOf(name, at string)
	SuggestAsOfOnce(ctx context.Context)
	Unload()
}

// Commands are the commands on stored backups.
type Commands struct {
	*operation.Options
	session

	driller *drill.Driller
}

// New returns the Commands of a session.
func New(s *operation.Session) *Commands {
	return &Commands{Options: &s.Options, session: s, driller: drill.New(s)}
}
