package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func (t *task) containerRestore(list []plan.ContainerWork) ports.ContainerRestore {
	return ports.ContainerRestore{Shape: t.Shape(), RestoreID: t.Step.DataRestore.ID, Repository: t.Step.Repository, List: list}
}

// restoreContainers makes the step's containers and starts those that ran. One that fails holds up no other.
func restoreContainers(ctx context.Context, t *task) error {
	list := lists.Filter(t.Step.Containers, func(c plan.ContainerWork) bool { return !state.NamedBy(t.Request.LeaveOut, c.Source) })
	hold := ports.Hold{Restore: t.Step.DataRestore.ID, Containers: ContainerNames(list)}
	t.services.Hold(ctx, hold, t.Step.Node) // containers that have these names are stopped
	made, err := t.room.Containers.MakeContainers(ctx, t.containerRestore(list))
	if err != nil {
		return t.Acted(ctx, "Making containers on "+t.Step.Node, err)
	}
	t.services.Hold(ctx, hold, t.Step.Node) // the new ones may wait for others to start
	starting := slices.DeleteFunc(StartedAlong(t.Plan, t.Step), func(name string) bool { return t.room.Failures().Has(state.ContainerID(name, t.Step.Node)) })
	for i, c := range list {
		if made[i].Aside != "" {
			t.Note(t.Step, "the other container %s is stopped, and kept as %s", c.Name, made[i].Aside)
		}
		why := words.Clause(made[i].Problem) + t.room.unlessMoving(fmt.Sprintf(". Once that is fixed: requeen apply -restore=%s -only=%s", t.Step.DataRestore.Backup, c.Source))
		isLeftover := !c.Start && t.Plan.Recovery != nil && !slices.Contains(t.containersToStop(), c.Name)
		switch {
		case made[i].Problem == "" && c.Start:
			starting = append(starting, c.Name)
		case made[i].Problem == "":
		case isLeftover: // it fails no recovery
			t.Note(t.Step, "the stopped container %s is not made again: %s", c.Name, why)
		default:
			if err := t.Record(downComplaint(c.Name, t.Step.Node, why)); err != nil {
				return err
			}
		}
	}
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	return t.Acted(ctx, "Starting containers on "+t.Step.Node, t.startContainers(ctx, t.Step.Node, starting))
}

// adaptServices changes the services as the step says. One that has ended would run again, and is left alone
// unless its data were asked for.
func adaptServices(ctx context.Context, t *task) error {
	if len(t.Step.Adapt.Connections) > 0 {
		return t.connectNeighbours(ctx)
	}
	t.services.HoldLeftStopped(ctx)
	successions := t.successions()
	for _, a := range t.Seen.Swarm.Applications {
		if only := t.Step.DataRestore.Services; len(only) > 0 && !slices.Contains(only, a.Name) {
			continue
		}
		if t.room.Failures().HasService(a.Name) && t.Plan.Recovery == nil {
			continue
		}
		change := ports.Adaptation{Successors: successions, Volumes: lists.Filter(t.Step.Adapt.Volumes, func(v state.ServiceVolume) bool { return v.Service == a.Name })}
		change.Stop = slices.Contains(t.Step.Adapt.Stopped, a.Name)
		if a.HasEnded() && len(change.Volumes) == 0 {
			continue
		}
		for _, d := range t.Step.Adapt.Dropped {
			if d.Service == a.Name {
				change.Dropped = d.Constraints
			}
		}
		if slices.Contains(t.Step.Adapt.Images, a.Image) {
			change.FormerImage, change.Image = a.Image, state.LocalTag(a.Image)
		}
		if image := t.Plan.ImageOf(a.Name); image.Pin != "" && a.Image == image.Reference {
			change.FormerImage, change.Image = a.Image, image.Pin
		}
		keepsSpec := change.Image == "" && len(change.Volumes)+len(change.Dropped) == 0 && !change.Stop
		if keepsSpec && slices.Equal(placement.WithSuccessors(a.Constraints, successions), a.Constraints) {
			continue
		}
		changes, err := t.services.AdaptService(ctx, "Changing", a.Name, change)
		if err != nil {
			return err
		}
		if len(changes) > 0 {
			t.Note(t.Step, "%s has %s now", a.Name, words.List(changes))
		}
	}
	return nil
}

// successions returns the step's successors as the swarm lists them. One that has not joined is known by its
// hostname alone. If other hosts have that too, its services stay on no node until a later plan adapts them.
func (t *task) successions() (list []state.Succession) {
	for _, s := range t.Step.Adapt.Successors {
		h := t.Seen.Host(s.Node)
		if h == nil {
			continue
		}
		next := state.Succession{FormerID: s.FormerID, FormerHostname: s.FormerHostname, Hostname: h.Hostname}
		if n := t.Listed(h.Engine.NodeID); n != nil {
			next.ID, next.Hostname = n.ID, n.Hostname
		}
		next.IsHostnameShared = t.Seen.IsHostnameShared(next.Hostname)
		list = append(list, next)
	}
	return list
}

// makeMounts makes the step's volume or directories. A directory that a host refuses holds up no other
// application: the wait for the services reports those that can't start.
func makeMounts(ctx context.Context, t *task) error {
	d := t.dataRestore()
	if source := t.Step.SharedVolume; source != "" {
		d.Kind, d.Name, _ = strings.Cut(source, ".")
		d.Volume = state.SourceSubject(d.Name)
		return t.Acted(ctx, "Making "+source+" on "+t.Step.Node, t.Optional.MakeVolume(ctx, d))
	}
	for _, e := range t.Step.Excluded {
		err := t.Optional.MakeDirectory(ctx, d, e)
		if err != nil && (t.Ends(ctx, err) || errors.Is(err, runstate.ErrNoPort)) {
			return t.Acted(ctx, "Making "+e.Path+" on "+t.Step.Node, err)
		}
		if err != nil {
			t.Note(t.Step, "%s is not made: %s", e.Path, runerr.OneText(err))
		}
	}
	return nil
}

// cameWithAnother reports whether an earlier step has restored a source that holds the step's, as the directory
// in which a link's target lies.
func (r *Runner) cameWithAnother(s plan.Step, held state.BackupData) bool {
	return slices.ContainsFunc(r.Plan.Steps[:s.ID-1], func(o plan.Step) bool {
		isRestored := o.Kind == plan.RestoreVolume && o.Node == s.Node && !r.Journal.Outcomes[o.ID].Kept
		hasOwnDisk := held.Layout != nil && held.Layout.Mount != ""
		return isRestored && !hasOwnDisk && held.LiesIn(r.heldSource(o.DataRestore.Backup, Source(o)))
	})
}

// connectNeighbours makes the step's connections. One that fails keeps no application down, and fails the run at its end.
func (t *task) connectNeighbours(ctx context.Context) error {
	for _, c := range t.Step.Adapt.Connections {
		if t.room.Failures().Has(ApplicationPrefix + c.For) {
			continue
		}
		a := c.Attachment
		err := t.TellSwarm(ctx, "Connecting "+a.Name, func(ctx context.Context) error {
			s := t.Shape()
			if a.Node != "" {
				s.Node, s.Host = a.Node, t.Host(a.Node)
			}
			return t.Optional.Connect(ctx, s, a)
		})
		switch {
		case err == nil:
			t.Note(t.Step, "%s is on the network %s again", a.Name, a.Network)
		case !t.Ends(ctx, err):
			err = t.Complain(fmt.Sprintf("The network %s lacks %s: %s. Once that is fixed: %s", a.Network, a.Name, words.Clause(diag.Hide(runerr.WhatHappened(err))), c.Command()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func guardObjects(ctx context.Context, t *task) error {
	return t.Guarded(ctx, func() []plan.Change { return nil })
}

func bringBack(ctx context.Context, t *task) error {
	back := ports.ObjectsBack{Repository: t.Step.Repository, ObjectsBack: *t.Step.Objects}
	total := len(back.Objects)
	return t.TellSwarm(ctx, "Bringing "+words.Count(total, back.Kind, back.Kind+"s")+" back", func(ctx context.Context) error {
		back.Shape = t.Shape()
		refused := t.room.Objects.BringBack(ctx, back, func(done int) {
			if total > 1 {
				t.Emit(ports.Event{Type: ports.StepProgress, Text: fmt.Sprintf("%d of %d %ss are there", done, total, back.Kind)})
			}
		})
		if taken, is := errors.AsType[*ports.NameTakenError](refused); is {
			changes := []plan.Change{runerr.Change(plan.SwarmChanged, "", "%s", taken.Text)}
			return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: changes}
		}
		return refused
	})
}

// broughtBack says what the effect has proved: it ends without an error only where all is there.
func broughtBack(_ context.Context, t *task) (string, error) {
	o := t.Step.Objects
	for _, object := range o.Objects {
		if object.Home != "" {
			t.room.Services.Tied = append(t.room.Services.Tied, object.Name)
		}
	}
	if t.Step.Kind == plan.UpdateService {
		return fmt.Sprintf("%s is as in backup %s", o.Objects[0].Name, o.Backup), nil
	}
	return words.Count(len(o.Objects), o.Kind+" is there", o.Kind+"s are there"), nil
}

// objectsPayload refuses a step that does not say what it brings back.
func objectsPayload(s plan.Step) error {
	if o := s.Objects; o == nil || o.Backup == "" || len(o.Objects) == 0 || s.Repository == "" {
		return fmt.Errorf("step %d (%s %s) does not say what it brings back", s.ID, s.Kind, s.Node)
	}
	return ApplicationsPayload(s)
}
