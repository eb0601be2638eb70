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

// putContainers stores the definitions of the manifest's containers. Those of an engine that does not answer become
// Missing, and those that are gone leave the manifest.
func (room *Effects) putContainers(ctx context.Context, writer *repository.Writer, manifest *state.Backup) error {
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

// askListening asks the nodes whose data were read, side by side. result waits for those that answer soon.
func (room *Effects) askListening(ctx context.Context, data []ports.StoredData) (result func() state.Listening) {
	read := lists.Filter(data, func(d ports.StoredData) bool { return !d.Data.Missing })
	nodes := lists.Set(lists.Map(read, func(d ports.StoredData) string { return d.Data.Node }))
	answers := make([]state.Listening, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			call, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			answers[i], _ = room.Drills.Listening(call, node) // a drill then checks no ports
		})
	}
	return func() state.Listening {
		asking.Wait()
		all := state.Listening{}
		for _, answer := range answers {
			for name, list := range answer {
				drill.AddPorts(all, name, list)
			}
		}
		if maps.DeleteFunc(all, func(_ string, list []int) bool { return len(list) == 0 }); len(all) == 0 {
			return nil
		}
		return all
	}
}
