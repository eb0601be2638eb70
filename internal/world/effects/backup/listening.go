package backup

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/drill"
)

// askListening asks the nodes whose data were read, side by side. result waits for those that answer soon.
func (room *Room) askListening(ctx context.Context, data []ports.StoredData) (result func() state.Listening) {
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
