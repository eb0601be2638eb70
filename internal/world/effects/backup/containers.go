package backup

import (
	"context"
	"encoding/json"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// putContainers stores the definitions of the manifest's containers. Those of an engine that does not answer become
// Missing, and those that are gone leave the manifest.
func (room *Room) putContainers(ctx context.Context, writer *repository.Writer, manifest *state.Backup) error {
	if len(manifest.Containers) == 0 {
		return nil
	}
	byNode := words.Alike(manifest.Containers, func(c state.BackupContainer) string { return c.Node })
	read := parallel.Map(byNode, reach.NodesAtOnce, func(list []state.BackupContainer) map[string]engine.Definition {
		return room.Contents.Definitions(ctx, list)
	})
	manifest.Containers = nil
	definitions := map[string]engine.Definition{}
	for i, list := range byNode {
		for _, c := range list {
			d, isThere := read[i][c.Name]
			if c.Missing = c.Missing || read[i] == nil; !c.Missing && isThere {
				definitions[c.ID()] = d
			}
			if c.Missing || isThere {
				manifest.Containers = append(manifest.Containers, c)
			}
		}
	}
	text, err := json.MarshalIndent(definitions, "", "  ")
	if err != nil {
		return err
	}
	return reach.PutFiles(ctx, writer, manifest, state.ContainersObject, archive.File{Name: state.ContainersFile, Data: append(text, '\n'), Mode: 0o600})
}
