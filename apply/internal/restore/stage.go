package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// StageDataBeforeStoppingServices stages the data of a restore into a running swarm, before any service is stopped. It
// skips recoveries, whose prepare step verifies the data if applications are still running.
func (r *Runner) StageDataBeforeStoppingServices(ctx context.Context) error {
	r.stagedStepIDs = map[int]bool{}
	for _, s := range r.Plan.Steps {
		restoresIntoLivingSwarm := s.RestoresData() && s.Kind == document.RestoreVolume && r.Plan.Recovery == nil &&
			r.Plan.Move == nil
		if !restoresIntoLivingSwarm {
			continue
		}
		needsNoStaging := r.hasRestoreBegun(s) || r.isSkippedAfterFailure(s)
		if needsNoStaging || r.replayAwaitsImage(s) {
			continue
		}
		err := r.task(s).stageOrVerifyData(ctx)
		if r.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		if err != nil {
			if err := r.OnStagingFailure(ctx, s,
				r.withOtherBackupRemedyIfDamaged(s, dataStagingFailedError(s, err))); err != nil {
				return err
			}
		}
	}
	return nil
}

// stageOrVerifyData fetches a step's data to a staging directory next to its target. A dump has no target, and a target inside
// another restored directory does not exist yet, so these are only verified.
func (t *task) stageOrVerifyData(ctx context.Context) error {
	source := RestoredSourceID(t.Step)
	when := " of backup " + t.Step.DataRestore.Backup + " before anything is stopped"
	if t.Step.DataRestore.Dump != nil || t.runner.mayBeInsideOtherTarget(t.Step) {
		t.Run.Emit(ports.Event{Type: ports.Note, Text: t.Routine.Mark("Checking " + source + when), Routine: t.Routine})
		return t.runner.Recoverer.ReadyData(ctx, t.restoreRequest())
	}
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	t.Run.Emit(ports.Event{Type: ports.Note, Text: t.Routine.Mark("Preparing " + source + when), Routine: t.Routine})
	_, err := step.WithIdleTimeout(ctx, t.Step.Timeout(), func(call context.Context, moved func()) (struct{}, error) {
		call, cancel := context.WithCancel(call)
		defer cancel()
		reportedAt := t.Clock.Now()
		report := func(p ports.StoreProgress) {
			if moved(); t.IsStopRequested() { // the host keeps what it has fetched
				cancel()
			}
			if now := t.Clock.Now(); now.Sub(reportedAt) >= runstate.ProgressInterval {
				reportedAt = now
				t.Emit(ports.Event{
					Type:    ports.StepProgress,
					Text:    "preparing " + source + ", " + words.RoundSize(p.Bytes) + " compared or fetched",
					Overall: t.runner.progressMeter().OverallProgress(),
				})
			}
		}
		t.startBackgroundUnpack(ctx)
		if w := t.runner.unpacking.batchByStepID[t.Step.ID]; w != nil {
			if err := t.awaitUnpacked(call, w, report); err != nil {
				return struct{}{}, err
			}
		}
		transfer := t.runner.progressMeter().NewTransfer(source, meterPart(t.Step, t.Step.Node))
		defer transfer.FinishAllPartsExcept()
		request := t.restoreRequest()
		request.IsBeingHeld = true
		return struct{}{}, t.runner.Recoverer.StageData(call, request, transfer.WrapProgress(report))
	})
	t.runner.stagedStepIDs[t.Step.ID] = err == nil && t.Step.DataRestore.Replace
	return err
}

// areServicesStoppedFor reports whether services are already stopped for a restore, as after an interruption. Staging
// is skipped then, because reading the archives twice would double the downtime.
func (r *Runner) areServicesStoppedFor(restore string) bool {
	return r.LatestObservation.Swarm != nil &&
		slices.ContainsFunc(r.LatestObservation.Swarm.Restores, func(o state.RestoreRecord) bool {
			return o.ID == restore && !o.WithheldAt.IsZero()
		})
}

// dataStagingFailedError returns the error for data that could not be staged or verified, before any service was stopped for
// it.
func dataStagingFailedError(s document.Step, err error) error {
	id := s.DataRestore.Kind + "." + s.DataRestore.Name
	d, ok := runerr.DiagnosticOf(err)
	var used *ports.DataUsedError
	switch {
	case errors.As(err, &used):
		d, _ = runerr.DiagnosticOf(dataInUseError(used))
	case !ok:
		d = diag.Diagnostic{
			Summary: fmt.Sprintf("%s can't be restored on %s", id, s.Node),
			Detail:  words.Sentence(err.Error()),
			Remedy: "Once this is fixed, run requeen apply again. " +
				"To restore without it, plan with " + cmdline.Exclude(id) + ".",
		}
	}
	d.Severity, d.Node = diag.Error, s.Node
	d.Detail = strings.TrimSpace(words.Sentence(d.Detail) + " No service was stopped for it.")
	return &runerr.RunError{Step: s.ID, Err: err, Diag: d}
}

// withOtherBackupRemedyIfDamaged extends the remedy of an error about a damaged archive with the commands that restore the
// application from another backup. It returns other errors unchanged.
func (r *Runner) withOtherBackupRemedyIfDamaged(damaged document.Step, err error) error {
	var run *runerr.RunError
	if !errors.As(err, &run) || !r.DamagedData(run) {
		return err
	}
	if run.Diag.Restore != nil { // the remedy already offers another copy
		return err
	}
	own := r.droppedIfStepFails(damaged)
	if r.Plan.Rollback != nil {
		run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) +
			" To roll back to another backup: " +
			cmdline.ApplyRestore(cmdline.AnyBackup).WithStoredParts(own.RetryFlags(r.Plan)).String()
		return err
	}
	left := lists.Filter(lists.Map(volumeSteps(r.Plan.Steps), RestoredSourceID), own.ContainsID)
	run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) +
		fmt.Sprintf(" To restore from an older backup, "+
			"which requeen backup list shows: %s -out older.plan, "+
			"then requeen apply older.plan. "+
			"To continue without %s: %s.",
			cmdline.PlanRestore(cmdline.AnyBackup, left...), RestoredSourceID(damaged), commandToGoOnWithout(damaged))
	return err
}

// hasRestoreBegun reports whether this run or an earlier one has begun the restore that a step belongs to.
func (r *Runner) hasRestoreBegun(s document.Step) bool {
	isJournalled := slices.ContainsFunc(r.Plan.Steps[:s.ID], func(o document.Step) bool {
		return o.DataRestore != nil && o.DataRestore.ID == s.DataRestore.ID && r.Journal.Intended(o.ID)
	})
	isRecorded := r.areServicesStoppedFor(s.DataRestore.ID) || r.isRestored(s)
	return r.Progress.ByStep[s.ID].Met || isJournalled || isRecorded
}

// StageImagesAndNetworks transfers images to their nodes and creates the swarm's networks, before a restore into a running swarm
// stops anything. The image steps then only have to set tags.
func (r *Runner) StageImagesAndNetworks(ctx context.Context) error {
	if r.Plan.Recovery != nil || len(r.Plan.Steps) == 0 {
		return nil
	}
	stop := slices.IndexFunc(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Quiesce && s.RestoresData() })
	if stop >= 0 && r.areServicesStoppedFor(r.Plan.Steps[stop].DataRestore.ID) {
		return nil
	}
	if err := r.pullImagesForRunningServices(ctx); err != nil || stop < 0 {
		return err
	}
	for _, s := range r.Plan.Steps[stop:] {
		if r.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		if err := r.task(s).stageImageOrNetwork(ctx); err != nil {
			if err := r.OnStagingFailure(ctx, s, err, r.idsDependingOnStagedStep(s)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// idsDependingOnStagedStep returns the IDs of a step's parts. For an image step, it adds the services that are to run the image,
// whose current specs may name another image.
func (r *Runner) idsDependingOnStagedStep(s document.Step) []string {
	parts := SourceAndWorkloadIDs(s)
	if s.Kind != document.LoadImage {
		return parts
	}
	tag := restoredImageTag(r.LatestObservation, s.DataRestore.Backup, s.DataRestore.Name)
	for _, image := range r.Plan.Images {
		if state.TagForRestoredImage(image.Reference) == tag {
			parts = append(parts, ServicePrefix+image.Service)
		}
	}
	return parts
}

// stageImageOrNetwork performs the part of a step that can fail but changes no application: it loads an image without
// tagging it, or creates networks.
func (t *task) stageImageOrNetwork(ctx context.Context) error {
	switch s := t.Step; {
	case t.Journal.Intended(s.ID) || t.Journal.Done(s.ID) || t.runner.isSkippedAfterFailure(s):
	case s.Kind == document.LoadImage && !state.AnyPatternMatchesID(t.Request.LeaveOut, RestoredSourceID(s)):
		t.Emit(ports.Event{
			Type:    ports.Note,
			Text:    t.Routine.Mark("Loading " + RestoredSourceID(s) + " before anything is stopped"),
			Routine: t.Routine,
		})
		if err := t.loadAndProtectImageOnNodes(ctx, t.runner.Applications.StageImage, stagedImageID); err != nil {
			return stagingError(RestoredSourceID(s)+" can't be loaded",
				"Fix that, then run the same command again. To continue without the image, add: "+
					cmdline.Exclude(RestoredSourceID(s)), err)
		}
	case s.Kind == document.CreateObjects && s.Objects.Kind == "network":
		if err := t.runner.Objects.BringBack(ctx, ports.ObjectsBack{
			Shape:       t.PortRequest(),
			Repository:  s.Repository,
			ObjectsBack: *s.Objects,
		}, func(int) {}); err != nil {
			return stagingError("A network can't be created", "Fix that, then run the same command again.", err)
		}
	}
	return nil
}

func stagingError(summary, remedy string, err error) error {
	return &runerr.RunError{Err: err, Diag: diag.Diagnostic{
		Severity: diag.Error,
		Code:     diag.NotStaged,
		Summary:  summary,
		Detail:   words.Sentence(diag.Hide(runerr.WhatHappened(err))) + " Nothing was stopped or replaced for it.",
		Remedy:   remedy,
	}}
}

// pullImagesForRunningServices pulls the images that currently running services will need after the restore. The swarm
// pulls the images of other services itself.
func (r *Runner) pullImagesForRunningServices(ctx context.Context) error {
	for _, image := range lists.Filter(r.Plan.Images, func(image document.ServiceImage) bool {
		return image.Required && !r.FailedApplications().HasService(image.Service)
	}) {
		if r.IsStopRequested() {
			return runerr.ErrInterrupted
		}
		r.Emit(ports.Event{Type: ports.Note, Text: "Pulling " + image.Pull + " before anything is stopped"})
		failed := scaling.ForEachNodeConcurrently(image.Nodes, func(_ int, node string) error {
			pull := ports.RegistryImage{
				Node:       node,
				Reference:  image.Pull,
				Service:    image.Service,
				Repository: image.Repository,
				Backup:     image.Backup,
			}
			err := r.Applications.PullImage(ctx, pull)
			pull.Backup = r.newestBackupIDIn(image.Repository)
			if err != nil && pull.Backup > image.Backup { // the older backup's registry login may have expired
				err = r.Applications.PullImage(ctx, pull)
			}
			return err
		})
		if len(failed) == 0 {
			continue
		}
		remedy := fmt.Sprintf("Pull it on %s, after docker login if necessary, "+
			"then run the same command again: docker pull %s", words.List(image.Nodes), words.Argument(image.Pull))
		if r.Plan.Rollback != nil && image.Pin != "" {
			remedy += ". To keep the current image, add: " +
				cmdline.Exclude(state.DataImage+"."+state.DiscoveredSourceName(image.Reference, ""))
		}
		err := stagingError("The image of service "+image.Service+" can't be pulled", remedy, failed[0])
		if err := r.OnStagingFailure(ctx, r.Plan.Steps[0], err, ServicePrefix+image.Service); err != nil {
			return err
		}
	}
	return nil
}

// newestBackupIDIn returns the ID of a repository's newest backup, or "".
func (r *Runner) newestBackupIDIn(repository string) (id string) {
	if repo := r.LatestObservation.Repository(repository); repo != nil {
		for _, b := range repo.Backups {
			id = max(id, b.ID)
		}
	}
	return id
}
