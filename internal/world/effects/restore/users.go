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

// ignoreEnclosingMounts blanks the entries for mounted directories that lie outside each restore target, such as its
// parents. Containers that mount those, like a hosting panel or a file manager, then don't count as users, and keep
// running while a folder inside their mount is replaced.
func ignoreEnclosingMounts(byPlace map[string]map[string]string) {
	for place, names := range byPlace {
		for dir, name := range names {
			if !state.IsPathWithin(name, place) {
				names[dir] = ""
			}
		}
	}
}

// findContainersAndProcessesUsing returns the containers and processes that use each of the given directories or
// volumes on a node. The kernel shows who has mounted a directory or a part of it. The engine adds the containers that
// can write to it through a parent directory, unless areInner is set, and the containers that are about to restart.
func (e *Effects) findContainersAndProcessesUsing(
	ctx context.Context, node, machineID string, places []engine.Place, areInner bool,
) (users [][]engine.User, _ error) {
	h, err := e.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	err = e.Reach.OnEngineFor(ctx, node, reach.SlowEngineCallTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		var (
			wg       sync.WaitGroup
			mounting [][]engine.User
			mountErr error
		)
		paths := lists.Map(places, func(p engine.Place) string { return p.Path })
		wg.Go(func() {
			var hasProcess bool
			mounting, hasProcess, mountErr = findUsersByMount(ctx, h, c, machineID, paths)
			if hasProcess { // look again, because the process may belong to a container that has just exited
				mounting, _, mountErr = findUsersByMount(ctx, h, c, machineID, paths)
			}
		})
		resolveNames := func(ctx context.Context, paths, dirs []string) (map[string]map[string]string, error) {
			names, err := h.BesideEach(ctx, machineID, paths, dirs)
			if areInner {
				ignoreEnclosingMounts(names)
			}
			return names, err
		}
		users, err = c.UsersOfEach(ctx, places, resolveNames)
		wg.Wait()
		for i := range mounting {
			users[i] = lists.AppendIfAbsent(users[i], mounting[i]...)
		}
		return cmp.Or(err, mountErr)
	})
	return users, err
}

// findUsersByMount returns the containers and processes that have mounted each of the given directories. It also
// reports whether any of them is a process outside the engine's containers.
func findUsersByMount(
	ctx context.Context, h host.Machine, c *engine.Client, machineID string, places []string,
) (users [][]engine.User, hasProcess bool, _ error) {
	mounters, err := h.FindMountingProcesses(ctx, machineID, places)
	users = make([][]engine.User, len(mounters))
	for i, processes := range mounters {
		if len(processes) == 0 {
			continue
		}
		var others []string
		cgroups := lists.Map(processes, func(p host.MountingProcess) string { return p.CgroupFileContent })
		if users[i], others, err = c.UsersIn(ctx, cgroups); err != nil {
			return nil, false, err
		}
		for _, p := range processes {
			if slices.Contains(others, p.CgroupFileContent) {
				users[i] = append(users[i], engine.User{Name: fmt.Sprintf("process %s (%s)", p.PID, p.Command)})
				hasProcess = true
			}
		}
	}
	return users, hasProcess, err
}

// checkTargetUnused returns a *ports.DataUsedError if a container or a process uses the restore's target directory or
// volume.
func (e *Effects) checkTargetUnused(ctx context.Context, d ports.DataRestore, place reach.DataLocation) error {
	places := []engine.Place{{Volume: d.Volume, Path: place.Path}}
	if place.IsBindVolume { // containers may also mount the bound directory by its path
		places = append(places, engine.Place{Path: place.Path})
	}
	users, err := e.findContainersAndProcessesUsing(ctx, d.Node, d.Host.MachineID, places, d.Inside != nil || d.IsNested)
	if err != nil {
		return err
	}
	return targetInUseError(d, lists.AppendIfAbsent(nil, slices.Concat(users...)...))
}

// targetInUseError returns a *ports.DataUsedError that names the users of a restore's target, or nil if there are none.
func targetInUseError(d ports.DataRestore, users []engine.User) error {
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
