package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// hideOuterMounts removes the names of the directories around each place. A panel or a file manager keeps running
// while an inner source is replaced.
func hideOuterMounts(byPlace map[string]map[string]string) {
	for place, names := range byPlace {
		for dir, name := range names {
			if !state.Within(name, place) {
				names[dir] = ""
			}
		}
	}
}

// usersOfEach returns who uses each of some places of a node. The kernel says who has mounted a place or
// a part of it. The engine adds the containers that may write to it from above, and those that are about to restart.
func (room *Effects) usersOfEach(ctx context.Context, node, machineID string, places []engine.Place, areInner bool) (users [][]engine.User, _ error) {
	h, err := room.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	err = room.Reach.OnEngineFor(ctx, node, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		var (
			wg       sync.WaitGroup
			mounting [][]engine.User
			unknown  error
		)
		paths := lists.Map(places, func(p engine.Place) string { return p.Path })
		wg.Go(func() {
			var hasProcess bool
			if mounting, hasProcess, unknown = mountingUsers(ctx, h, c, machineID, paths); hasProcess { // its container may just have ended
				mounting, _, unknown = mountingUsers(ctx, h, c, machineID, paths)
			}
		})
		users, err = c.UsersOfEach(ctx, places, func(ctx context.Context, paths, dirs []string) (map[string]map[string]string, error) {
			names, err := h.BesideEach(ctx, machineID, paths, dirs)
			if areInner {
				hideOuterMounts(names)
			}
			return names, err
		})
		wg.Wait()
		for i := range mounting {
			users[i] = lists.AppendNew(users[i], mounting[i]...)
		}
		return cmp.Or(err, unknown)
	})
	return users, err
}

// mountingUsers returns who has mounted each place. hasProcess reports that one of them is in no container of the engine.
func mountingUsers(ctx context.Context, h host.Machine, c *engine.Client, machineID string, places []string) (users [][]engine.User, hasProcess bool, _ error) {
	mounters, err := h.Mounters(ctx, machineID, places)
	users = make([][]engine.User, len(mounters))
	for i, processes := range mounters {
		if len(processes) == 0 {
			continue
		}
		var others []string
		if users[i], others, err = c.UsersIn(ctx, lists.Map(processes, func(p host.Mounter) string { return p.Cgroup })); err != nil {
			return nil, false, err
		}
		for _, p := range processes {
			if slices.Contains(others, p.Cgroup) {
				users[i], hasProcess = append(users[i], engine.User{Name: fmt.Sprintf("process %s (%s)", p.PID, p.Command)}), true
			}
		}
	}
	return users, hasProcess, err
}

// unusedPlace returns a *ports.DataUsedError where something uses the place of the data.
func (room *Effects) unusedPlace(ctx context.Context, d ports.DataRestore, place reach.DataPlace) error {
	places := []engine.Place{{Volume: d.Volume, Path: place.Path}}
	if place.Bound { // containers may also reach it as the directory that it is
		places = append(places, engine.Place{Path: place.Path})
	}
	users, err := room.usersOfEach(ctx, d.Node, d.Host.MachineID, places, d.Inside != nil || d.IsNested)
	if err != nil {
		return err
	}
	return usedBy(d, lists.AppendNew(nil, slices.Concat(users...)...))
}

// usedBy returns a *ports.DataUsedError, unless there are no users.
func usedBy(d ports.DataRestore, users []engine.User) error {
	if len(users) == 0 {
		return nil
	}
	used := &ports.DataUsedError{Node: d.Node, Source: d.Kind + "." + d.Name}
	for _, u := range users {
		name := u.Name
		if u.Service != "" && !strings.HasPrefix(name, u.Service+".") {
			name += " of " + u.Service
		}
		used.Containers = append(used.Containers, name)
		if u.Service == "" && !slices.Contains(d.Stopping, name) {
			used.Strangers = append(used.Strangers, name)
		}
	}
	return used
}
