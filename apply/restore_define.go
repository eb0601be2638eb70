package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func (t *task) containerRestore(list []plan.ContainerWork) ports.ContainerRestore {
	return ports.ContainerRestore{Shape: t.shape(), RestoreID: t.step.DataRestore.ID, Repository: t.step.Repository, List: list}
}

// restoreContainers makes the step's containers and starts those that ran. One that fails holds up no other.
func restoreContainers(ctx context.Context, t *task) error {
	list := lists.Filter(t.step.Containers, func(c plan.ContainerWork) bool { return !state.NamedBy(t.req.LeaveOut, c.Source) })
	made, err := t.Containers.MakeContainers(ctx, t.containerRestore(list))
	if err != nil {
		return t.acted(ctx, "Making containers on "+t.step.Node, err)
	}
	starting := slices.DeleteFunc(restore.StartedAlong(t.plan, t.step), func(name string) bool { return t.failures().Has(state.ContainerID(name, t.step.Node)) })
	for i, c := range list {
		if made[i].Aside != "" {
			t.note(t.step, "the other container %s is stopped, and kept as %s", c.Name, made[i].Aside)
		}
		why := words.Clause(made[i].Problem) + t.unlessMoving(fmt.Sprintf(". Once that is fixed: requeen apply -restore=%s -only=%s", t.step.DataRestore.Backup, c.Source))
		isLeftover := !c.Start && t.plan.Recovery != nil && !slices.Contains(t.containersToStop(), c.Name)
		switch {
		case made[i].Problem == "" && c.Start:
			starting = append(starting, c.Name)
		case made[i].Problem == "":
		case isLeftover: // it fails no recovery
			t.note(t.step, "the stopped container %s is not made again: %s", c.Name, why)
		default:
			if err := t.record(downComplaint(c.Name, t.step.Node, why)); err != nil {
				return err
			}
		}
	}
	if err := t.mayAct(); err != nil {
		return err
	}
	return t.acted(ctx, "Starting containers on "+t.step.Node, t.startContainers(ctx, t.step.Node, starting))
}

// adaptServices changes the services as the step says. One that has finished would run again, and is left alone
// unless its data were asked for.
func adaptServices(ctx context.Context, t *task) error {
	if len(t.step.Adapt.Connections) > 0 {
		return t.connectNeighbours(ctx)
	}
	successions := t.successions()
	for _, a := range t.seen.Swarm.Applications {
		if only := t.step.DataRestore.Services; len(only) > 0 && !slices.Contains(only, a.Name) {
			continue
		}
		if t.failures().HasService(a.Name) && t.plan.Recovery == nil {
			continue
		}
		change := ports.Adaptation{Successors: successions, Volumes: lists.Filter(t.step.Adapt.Volumes, func(v state.ServiceVolume) bool { return v.Service == a.Name })}
		change.Stop = slices.Contains(t.step.Adapt.Stopped, a.Name)
		if a.Finished && len(change.Volumes) == 0 {
			continue
		}
		for _, d := range t.step.Adapt.Dropped {
			if d.Service == a.Name {
				change.Dropped = d.Constraints
			}
		}
		if slices.Contains(t.step.Adapt.Images, a.Image) {
			change.FormerImage, change.Image = a.Image, state.LocalTag(a.Image)
		}
		if image := t.plan.ImageOf(a.Name); image.Pin != "" && a.Image == image.Reference {
			change.FormerImage, change.Image = a.Image, image.Pin
		}
		keepsSpec := change.Image == "" && len(change.Volumes)+len(change.Dropped) == 0 && !change.Stop
		if keepsSpec && slices.Equal(state.WithSuccessors(a.Constraints, successions), a.Constraints) {
			continue
		}
		changes, err := t.adaptService(ctx, "Changing", a.Name, change)
		if err != nil {
			return err
		}
		if len(changes) > 0 {
			t.note(t.step, "%s has %s now", a.Name, words.List(changes))
		}
	}
	return nil
}

// successions returns the step's successors as the swarm lists them. One that has not joined is known by its
// hostname alone.
func (t *task) successions() (list []state.Succession) {
	for _, s := range t.step.Adapt.Successors {
		h := t.seen.Host(s.Node)
		if h == nil {
			continue
		}
		next := state.Succession{FormerID: s.FormerID, FormerHostname: s.FormerHostname, Hostname: h.Hostname}
		if n := t.listed(h.Engine.NodeID); n != nil {
			next.ID, next.Hostname = n.ID, n.Hostname
		}
		list = append(list, next)
	}
	return list
}
