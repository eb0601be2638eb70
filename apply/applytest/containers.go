package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Container is a container outside the swarm. The world has them by their IDs, such as container.proxy@m1.
type Container struct {
	Origin  string // the backup that it was made from, "" for none
	Uses    string // the key of a place
	Running bool
	Problem string // why it does not start
}

// StopContainers stops those that are there.
func (p *Process) StopContainers(_ context.Context, s ports.Shape, names []string) error {
	return p.atHost("StopContainers", s, func(*host) error {
		for _, name := range names {
			if c := p.w.Containers[state.ContainerID(name, s.Node)]; c != nil {
				c.Running = false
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
			other := p.w.Containers[id]
			if other != nil && other.Origin == work.Backup {
				return nil
			}
			if other != nil {
				made[i].Aside = work.Name + "-before-" + r.RestoreID
				other.Running, p.w.Containers[state.ContainerID(made[i].Aside, r.Node)] = false, other
			}
			held := p.w.HeldContainers[work.Source]
			held.Origin, p.w.Containers[id] = work.Backup, &held
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return made, nil
}

// StartContainers starts those that are there and have no problem.
func (p *Process) StartContainers(_ context.Context, s ports.Shape, names []string) (map[string]string, error) {
	problems := map[string]string{}
	return problems, p.atHost("StartContainers", s, func(*host) error {
		for _, name := range names {
			switch c := p.w.Containers[state.ContainerID(name, s.Node)]; {
			case c == nil:
			case c.Problem != "":
				problems[name] = c.Problem
			default:
				c.Running = true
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
