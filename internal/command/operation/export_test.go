package operation

import (
	"context"

	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
)

// ObserveCensus observes the first repository, with its vanished backups.
func (s *Session) ObserveCensus(ctx context.Context) state.Repository {
	s.journal = s.Journal
	s.inventoried = &state.State{Repositories: observe.Repositories(ctx, s.cfg, observe.Options{SeenRepositories: catalog.SeenRepositories(s.journal)})}
	s.takeCensus(s.readCensus(), s.inventoried.Repositories)
	return s.inventoried.Repositories[0]
}

func (s *Session) NoteMade(repository string, b *state.Backup) {
	s.made = []state.Backup{*b}
	s.countStored(repository, b)
}

func (s *Session) MarkNewLosses(ctx context.Context) { s.markNewLosses(ctx) }
