package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func (t *task) containerRequest(list []document.ContainerWork) ports.ContainerRestore {
	return ports.ContainerRestore{
		Shape:      t.PortRequest(),
		RestoreID:  t.Step.DataRestore.ID,
		Repository: t.Step.Repository,
		List:       list,
	}
}

// restoreContainers creates the step's containers, and starts those that were running at the backup. The failure of one
// container does not block the others.
func restoreContainers(ctx context.Context, t *task) error {
	list := lists.Filter(t.Step.Containers, func(c document.ContainerWork) bool {
		return !state.AnyPatternMatchesID(t.Request.LeaveOut, c.Source)
	})
	hold := ports.PruneProtectionRequest{RestoreID: t.Step.DataRestore.ID, ContainerNames: ContainerNames(list)}
	var made []ports.ContainerMade
	err := t.services.HoldContainersThen(ctx, hold, func(ctx context.Context) (err error) {
		made, err = t.runner.Containers.MakeContainers(ctx, t.containerRequest(list)) // stops those with the same names
		return t.WrapActionError(ctx, "Creating containers on "+t.Step.Node, err)
	})
	if err != nil {
		return err
	}
	t.services.ProtectRestored(ctx, t.Step.Node, hold) // the new containers may have to wait for others before they start
	starting := slices.DeleteFunc(UnrestoredContainersToRestart(t.Plan, t.Step), func(name string) bool {
		return t.runner.FailedApplications().ContainsID(state.ContainerID(name, t.Step.Node))
	})
	for i, c := range list {
		if made[i].Aside != "" {
			t.Note(t.Step, "the existing container %s was stopped and renamed to %s", c.Name, made[i].Aside)
		}
		why := words.Clause(made[i].Problem) +
			t.runner.remedyUnlessMoving(". Once that is fixed: "+
				cmdline.ApplyRestore(t.Step.DataRestore.Backup, c.Source).String())
		isLeftover := !c.Start && t.Plan.Recovery != nil && !slices.Contains(t.containersToStop(), c.Name)
		switch {
		case made[i].Problem == "" && c.Start:
			starting = append(starting, c.Name)
		case made[i].Problem == "":
		case isLeftover: // a container that was stopped anyway does not fail a recovery
			t.Note(t.Step, "the stopped container %s was not recreated: %s", c.Name, why)
		default:
			if err := t.Record(notRunningJournalRecord(c.Name, t.Step.Node, why)); err != nil {
				return err
			}
		}
	}
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	return t.WrapActionError(ctx, "Starting containers on "+t.Step.Node, t.startContainers(ctx, t.Step.Node, starting))
}

// applyServiceSpecChanges applies the step's changes to the constraints, images and volumes of services. An update would rerun a
// service that has completed, so such a service is changed only if it gets a restored volume.
func applyServiceSpecChanges(ctx context.Context, t *task) error {
	if len(t.Step.Adapt.Connections) > 0 {
		return t.attachToNetworks(ctx)
	}
	return t.services.HoldPermanentlyStoppedThen(ctx, t.adaptServices)
}

func (t *task) adaptServices(ctx context.Context) error {
	successions := t.nodeReplacements()
	for _, a := range t.LatestObservation.Swarm.Applications {
		if only := t.Step.DataRestore.Services; len(only) > 0 && !slices.Contains(only, a.Name) {
			continue
		}
		if t.runner.FailedApplications().HasService(a.Name) && t.Plan.Recovery == nil {
			continue
		}
		change := ports.Adaptation{
			Successors: successions,
			Volumes:    lists.Filter(t.Step.Adapt.Volumes, func(v state.ServiceVolume) bool { return v.Service == a.Name }),
		}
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
			change.FormerImage, change.Image = a.Image, state.TagForRestoredImage(a.Image)
		}
		if image := t.Plan.ImageOf(a.Name); image.Pin != "" && a.Image == image.Reference {
			change.FormerImage, change.Image = a.Image, image.Pin
		}
		keepsSpec := change.Image == "" && len(change.Volumes)+len(change.Dropped) == 0 && !change.Stop
		if keepsSpec && slices.Equal(placement.RewriteConstraintsToSuccessors(a.Constraints, successions), a.Constraints) {
			continue
		}
		changes, err := t.services.AdaptServiceIfExists(ctx, "Changing", a.Name, change)
		if err != nil {
			return err
		}
		if len(changes) > 0 {
			t.Note(t.Step, "%s now has %s", a.Name, words.List(changes))
		}
	}
	return nil
}

// nodeReplacements returns the nodes that replace lost ones, with their current IDs and hostnames. A node that has not
// joined yet has only a hostname. If other hosts share that hostname, its services stay unscheduled until a later plan
// adapts them.
func (t *task) nodeReplacements() (list []state.Succession) {
	for _, s := range t.Step.Adapt.Successors {
		h := t.LatestObservation.Host(s.Node)
		if h == nil {
			continue
		}
		next := state.Succession{FormerID: s.FormerID, FormerHostname: s.FormerHostname, Hostname: h.Hostname}
		if n := t.SwarmNode(h.Engine.NodeID); n != nil {
			next.ID, next.Hostname = n.ID, n.Hostname
		}
		next.IsHostnameShared = t.LatestObservation.IsHostnameShared(next.Hostname)
		list = append(list, next)
	}
	return list
}

// createEmptyMounts creates the step's shared volume or its empty directories. A directory that can't be created is
// only noted, so that it blocks no other application. The await step reports the services that can't start.
func createEmptyMounts(ctx context.Context, t *task) error {
	d := t.restoreRequest()
	if source := t.Step.SharedVolume; source != "" {
		d.Kind, d.Name, _ = strings.Cut(source, ".")
		d.Volume = state.UnescapeSourceNameWithoutNode(d.Name)
		return t.WrapActionError(ctx, "Creating "+source+" on "+t.Step.Node, t.runner.Recoverer.MakeVolume(ctx, d))
	}
	for _, e := range t.Step.Excluded {
		err := t.runner.Recoverer.MakeDirectory(ctx, d, e)
		if err != nil && t.MustEndRun(ctx, err) {
			return t.WrapActionError(ctx, "Creating "+e.Path+" on "+t.Step.Node, err)
		}
		if err != nil {
			t.Note(t.Step, "%s could not be created: %s", e.Path, runerr.OneText(err))
		}
	}
	return nil
}

// wasRestoredWithEnclosingSource reports whether an earlier step has already restored the step's data as part of an enclosing
// source, such as the directory that contains a symlink's target.
func (r *Runner) wasRestoredWithEnclosingSource(s document.Step, held state.BackupData) bool {
	return slices.ContainsFunc(r.Plan.Steps[:s.ID-1], func(o document.Step) bool {
		isRestored := o.Kind == document.RestoreVolume && o.Node == s.Node && !r.Journal.Outcomes[o.ID].Kept
		hasOwnDisk := held.Layout != nil && held.Layout.Mount != ""
		return isRestored && !hasOwnDisk && held.LiesIn(r.manifestEntryForSource(o.DataRestore.Backup, RestoredSourceID(o)))
	})
}

// attachToNetworks attaches services and containers to the networks that the step lists. A failed attachment does not
// block any application, but fails the run at its end.
func (t *task) attachToNetworks(ctx context.Context) error {
	for _, c := range t.Step.Adapt.Connections {
		if t.runner.FailedApplications().ContainsID(ApplicationPrefix + c.For) {
			continue
		}
		a := c.Attachment
		err := t.attach(ctx, a)
		switch {
		case err == nil:
			t.Note(t.Step, "Reconnected %s to network %s", a.Name, a.Network)
		case !t.MustEndRun(ctx, err):
			err = t.JournalDeferredFailure(fmt.Sprintf("Network %s could not be connected to %s: %s. Once that is fixed: %s",
				a.Network,
				a.Name, words.Clause(diag.Hide(runerr.WhatHappened(err))), c.Command()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// attach attaches a container or a service to a network. That replaces the tasks of a service.
func (t *task) attach(ctx context.Context, a state.Attachment) error {
	connect := func(ctx context.Context) error {
		return t.ChangeSwarmWithRetry(ctx, "Connecting "+a.Name, func(ctx context.Context) error {
			s := t.PortRequest()
			if a.Node != "" {
				s.Node, s.Host = a.Node, t.LastObservedHost(a.Node)
			}
			return t.runner.Applications.Connect(ctx, s, a)
		})
	}
	if a.Node != "" {
		return connect(ctx)
	}
	return t.services.HoldUpdatedServicesThen(ctx, []string{a.Name}, connect)
}

func guardObjects(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change { return nil })
}

// restoreSwarmObjects creates or updates the step's swarm objects from a backup. It returns a *runerr.StaleError if another
// object has taken one of the names.
func restoreSwarmObjects(ctx context.Context, t *task) error {
	back := ports.ObjectsBack{Repository: t.Step.Repository, ObjectsBack: *t.Step.Objects}
	total := len(back.Objects)
	return t.ChangeSwarmWithRetry(ctx, "Restoring "+words.Count(total, back.Kind, back.Kind+"s"),
		func(ctx context.Context) error {
			back.Shape = t.PortRequest()
			refused := t.runner.Objects.BringBack(ctx, back, func(done int) {
				if total > 1 {
					t.Emit(ports.Event{
						Type: ports.StepProgress,
						Text: fmt.Sprintf("%d of %d %ss restored", done, total, back.Kind),
					})
				}
			})
			if taken, is := errors.AsType[*ports.NameTakenError](refused); is {
				changes := []stale.Change{runerr.Change(stale.SwarmChanged, "", "%s", taken.Text)}
				return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: changes}
			}
			return refused
		})
}

// finishObjectsStep returns the outcome text of a step that restores swarm objects, and registers the services that are
// constrained to a node. It need not wait, because the action succeeds only if all objects exist.
func finishObjectsStep(_ context.Context, t *task) (string, error) {
	o := t.Step.Objects
	for _, object := range o.Objects {
		if object.Home != "" {
			t.runner.Services.TemporarilyConstrainedServices = append(
				t.runner.Services.TemporarilyConstrainedServices, object.Name)
		}
	}
	if t.Step.Kind == document.UpdateService {
		return fmt.Sprintf("Restored the definition of %s from backup %s", o.Objects[0].Name, o.Backup), nil
	}
	return "Restored " + words.Count(len(o.Objects), o.Kind, o.Kind+"s"), nil
}

// validateObjectsStep returns an error if a step that restores swarm objects lacks a required field.
func validateObjectsStep(s document.Step) error {
	namesObjects := s.Objects != nil && s.Objects.Backup != "" && len(s.Objects.Objects) > 0
	if !namesObjects || s.Repository == "" {
		return fmt.Errorf("step %d (%s %s) does not say what it restores", s.ID, s.Kind, s.Node)
	}
	return ValidateApplicationStep(s)
}
