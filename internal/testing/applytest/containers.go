package applytest

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Container is a container outside the swarm. The world has them by their IDs, such as container.proxy@m1.
type Container struct {
	Origin  string // the same for a container and for those that restores make of it
	Uses    string // the key of a place
	Image   string // "" for one that every host has
	Running bool
	Problem string // why it does not start
}

// StopContainers stops those that are there.
func (p *Process) StopContainers(_ context.Context, s ports.Shape, names []string) error {
	return p.atHost("StopContainers", s, func(*host) error {
		for _, name := range names {
			if c := p.w.Containers[state.ContainerID(name, s.Node)]; c != nil {
				c.Running = false
				if p.w.stopped == nil {
					p.w.stopped = map[string]*Container{}
				}
				p.w.stopped[state.ContainerID(name, s.Node)] = c
			}
		}
		return nil
	})
}

// seenContainers returns the containers of a host.
func (w *World) seenContainers(h *host) (list []state.LocalContainer) {
	for _, id := range slices.Sorted(maps.Keys(w.Containers)) {
		name, node := state.SplitContainerID(id)
		if c := w.Containers[id]; node == h.name {
			mounts, _ := (&App{Uses: c.Uses}).mount()
			seen := state.LocalContainer{ID: id, Name: name, Origin: c.Origin, Running: c.Running, Mounts: mounts,
				Image: c.Image, Temporary: strings.Contains(name, asideInfix)}
			if c.Image != "" {
				seen.ImageID = imageID(c.Image)
			}
			list = append(list, seen)
		}
	}
	slices.SortFunc(list, func(a, b state.LocalContainer) int { return strings.Compare(a.Name, b.Name) })
	return list
}

const asideInfix = "-before-"

// keepContainers adds containers to a new backup, and keeps their definitions.
func (w *World) keepContainers(b *state.Backup, list []state.BackupContainer) {
	b.Containers = slices.Clone(list)
	for _, held := range list {
		if c := w.Containers[held.ID()]; c != nil && !held.Missing {
			w.HeldContainers[b.ID+" "+held.ID()] = Container{Origin: c.Origin, Uses: c.Uses, Image: c.Image}
		}
	}
}

// heldContainer returns the definition that a run has stored, else the one that a test has put under the container's ID.
func (w *World) heldContainer(work ports.ContainerWork) Container {
	held := cmp.Or(w.HeldContainers[work.Backup+" "+work.Source], w.HeldContainers[work.Source])
	held.Origin = cmp.Or(held.Origin, work.Backup)
	return held
}

// imageLack says why a node can't make a container, "" where it can or has that container.
func (w *World) imageLack(node string, work ports.ContainerWork) string {
	held, there := w.heldContainer(work), w.Containers[state.ContainerID(work.Name, node)]
	isMade := there != nil && there.Origin == held.Origin
	if held.Image == "" || slices.Contains(w.Images[node], held.Image) || isMade {
		return ""
	}
	return "the engine lacks its image " + held.Image
}

// ReadyContainers finds the images that a host lacks. The world has no registry.
func (p *Process) ReadyContainers(_ context.Context, r ports.ContainerRestore) (map[string]string, error) {
	problems := map[string]string{}
	return problems, p.w.call("ReadyContainers", r.Node, func() error {
		for _, work := range r.List {
			if lack := p.w.imageLack(r.Node, work); lack != "" && !work.LoadsImage {
				problems[work.Name] = lack
			}
		}
		return nil
	})
}

// MakeContainers can be interrupted after each container.
func (p *Process) MakeContainers(_ context.Context, r ports.ContainerRestore) ([]ports.ContainerMade, error) {
	made := make([]ports.ContainerMade, len(r.List))
	for i, work := range r.List {
		err := p.atHost("MakeContainer", r.Shape, func(*host) error {
			id := state.ContainerID(work.Name, r.Node)
			other, held := p.w.Containers[id], p.w.heldContainer(work)
			if made[i].Problem = p.w.imageLack(r.Node, work); made[i].Problem != "" || other != nil && other.Origin == held.Origin {
				return nil
			}
			if other != nil {
				made[i].Aside = work.Name + asideInfix + r.RestoreID
				other.Running, p.w.Containers[state.ContainerID(made[i].Aside, r.Node)] = false, other
			}
			p.w.Containers[id] = &held
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return made, nil
}

// StartContainers starts those that have no problem, also if they were removed since their stop.
func (p *Process) StartContainers(_ context.Context, s ports.Shape, names []string) (map[string]string, error) {
	problems := map[string]string{}
	return problems, p.atHost("StartContainers", s, func(*host) error {
		for _, name := range names {
			id := state.ContainerID(name, s.Node)
			switch c := cmp.Or(p.w.Containers[id], p.w.stopped[id]); {
			case c == nil:
				problems[name] = "it was removed"
			case c.Problem != "":
				problems[name] = c.Problem
			default:
				if place := p.w.Places[c.Uses]; place != nil && place.Holds == "" {
					p.w.violate("the container %s is started, and its data are not back", name)
				}
				c.Running, p.w.Containers[id] = true, c
				delete(p.w.stopped, id)
			}
		}
		return nil
	})
}

// ContainerStates reports which containers run.
func (p *Process) ContainerStates(_ context.Context, node string, names []string) (map[string]state.ContainerState, error) {
	states := map[string]state.ContainerState{}
	return states, p.w.call("ContainerStates", node, func() error {
		for _, name := range names {
			if c := p.w.Containers[state.ContainerID(name, node)]; c != nil && c.Running {
				states[name] = state.ContainerState{Started: "once"}
			} else if c != nil {
				states[name] = state.ContainerState{Problem: "it has ended"}
			}
		}
		return nil
	})
}
