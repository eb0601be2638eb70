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
			if hasProcess { // look again, because the process may belong to a container that has just exited or started
				mounting, _, mountErr = findUsersByMount(ctx, h, c, machineID, paths)
			}
		})
		// The containers probably have the same mounts as at the last check, so those are resolved while they are listed.
		last, _ := e.mountSources.Load(node)
		expected, _ := last.([]string)
		expectedNames := sync.OnceValues(func() (map[string]map[string]string, error) {
			if len(expected) == 0 {
				return nil, nil
			}
			return h.BesideEach(ctx, machineID, paths, expected)
		})
		wg.Go(func() { _, _ = expectedNames() })
		resolveNames := func(ctx context.Context, paths, dirs []string) (map[string]map[string]string, error) {
			e.mountSources.Store(node, dirs)
			names, err := expectedNames()
			if len(lists.AppendIfAbsent(slices.Clone(expected), dirs...)) > len(expected) {
				names, err = h.BesideEach(ctx, machineID, paths, dirs)
			}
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
	var containers engine.ContainerListing
	listed := make(chan error, 1)
	go func() {
		var err error
		containers, err = c.ListAllContainers(ctx)
		listed <- err
	}()
	mounters, err := h.FindMountingProcesses(ctx, machineID, places)
	if err := cmp.Or(err, <-listed); err != nil {
		return nil, false, err
	}
	users = make([][]engine.User, len(mounters))
	for i, processes := range mounters {
		if len(processes) == 0 {
			continue
		}
		var others []string
		cgroups := lists.Map(processes, func(p host.MountingProcess) string { return p.CgroupFileContent })
		users[i], others = containers.UsersIn(cgroups)
		for _, p := range processes {
			if slices.Contains(others, p.CgroupFileContent) {
				users[i] = append(users[i], engine.User{Name: fmt.Sprintf("process %s (%s)", p.PID, p.Command)})
				hasProcess = true
			}
		}
	}
	return users, hasProcess, nil
}

// checkTargetUnused returns a *ports.DataUsedError if a container or a process uses the restore's target directory or
// volume.
func (e *Effects) checkTargetUnused(ctx context.Context, d ports.DataRestore, place reach.DataLocation) error {
	return e.checkTargetsUnused(ctx, []stagedSource{{request: d, place: place}})
}

// isInner reports whether a restore's target lies in a directory whose users keep running.
func isInner(d ports.DataRestore) bool { return d.Inside != nil || d.IsNested }

// checkTargetsUnused is checkTargetUnused for several sources of one node, which are all inner or not. Its error names the
// first source.
func (e *Effects) checkTargetsUnused(ctx context.Context, sources []stagedSource) error {
	var places []engine.Place
	for _, s := range sources {
		places = append(places, engine.Place{Volume: s.request.Volume, Path: s.place.Path})
		if s.place.IsBindVolume { // containers may also mount the bound directory by its path
			places = append(places, engine.Place{Path: s.place.Path})
		}
	}
	d := sources[0].request
	users, err := e.findContainersAndProcessesUsing(ctx, d.Node, d.Host.MachineID, places, isInner(d))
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
