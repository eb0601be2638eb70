package backup

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// storeContainerDefinitions stores the definitions of the manifest's standalone containers in the backup. It marks the
// containers of an unresponsive engine as Missing, and removes containers that no longer exist from the manifest.
func (room *Effects) storeContainerDefinitions(ctx context.Context, writer *repository.Writer, manifest *state.Backup) error {
	if len(manifest.Containers) == 0 {
		return nil
	}
	byNode := words.GroupBy(manifest.Containers, func(c state.BackupContainer) string { return c.Node })
	read := parallel.Map(byNode, reach.MaxConcurrentNodes, func(list []state.BackupContainer) map[string]engine.Definition {
		return room.Contents.LiveContainerDefinitions(ctx, list)
	})
	manifest.Containers = nil
	definitions := map[string]engine.Definition{}
	for i, list := range byNode {
		for _, c := range list {
			d, isThere := read[i][c.Name]
			if read[i] == nil {
				c.Missing = true
			}
			if !c.Missing && isThere {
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
	file := archive.File{Name: state.ContainerDefinitionsFileName, Data: append(text, '\n'), Mode: 0o600}
	return reach.PutFilesAsArchive(ctx, writer, manifest, state.ContainerDefinitionsArchiveName, file)
}

// startListeningPortsQuery starts to query, in the background, on which ports the workloads listen on each node whose
// data was read. The returned function waits for the answers and merges them. It omits nodes that fail or time out.
func (room *Effects) startListeningPortsQuery(ctx context.Context, data []ports.StoredData) (result func() state.Listening) {
	read := lists.Filter(data, func(d ports.StoredData) bool { return !d.Data.Missing })
	nodes := lists.SortedUnique(lists.Map(read, func(d ports.StoredData) string { return d.Data.Node }))
	answers := make([]state.Listening, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			call, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			answers[i], _ = room.Drills.ListeningPorts(call, node) // after a failure, a drill checks no ports
		})
	}
	return func() state.Listening {
		asking.Wait()
		all := state.Listening{}
		for _, answer := range answers {
			for name, list := range answer {
				drill.IntersectListeningPorts(all, name, list)
			}
		}
		maps.DeleteFunc(all, func(_ string, list []int) bool { return len(list) == 0 })
		if len(all) == 0 {
			return nil
		}
		return all
	}
}
