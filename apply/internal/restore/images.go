package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// imageObservationMaxAge is how long consecutive image steps may reuse one observation. That is safe because a load
// only adds an image, and the host runs its own checks.
const imageObservationMaxAge = 10 * time.Second

// guardImageLoad runs guardDataRestore unless a preceding image step has just done so, and checks that all nodes of the
// step are still the planned machines.
func guardImageLoad(ctx context.Context, t *task) error {
	followsLoad := t.Step.ID > 1 && t.Plan.Steps[t.Step.ID-2].Kind == document.LoadImage
	if isObserved := followsLoad &&
		t.Clock.Now().Before(t.runner.imageGuardObservedAt.Add(imageObservationMaxAge)); !isObserved {
		if err := guardDataRestore(ctx, t); err != nil {
			return err
		}
		t.runner.imageGuardObservedAt = t.Clock.Now()
	}
	for _, name := range append([]string{t.Step.Node}, t.Step.With...) {
		if changes := t.DetectMachineChangeOf(name); len(changes) > 0 {
			return t.StalePlanError(changes)
		}
	}
	return nil
}

// loadImage loads the step's image on each of its reachable nodes. The swarm starts no task on unreachable nodes.
func loadImage(ctx context.Context, t *task) error {
	if t.Plan.Recovery != nil {
		t.startBackgroundUnpack(ctx)
		t.prefetchImages(ctx)
	}
	err := t.loadAndProtectImageOnNodes(ctx, t.runner.Applications.LoadImage, t.finalTag)
	if err != nil && t.Plan.Recovery != nil && t.hasNodeBecomeUnreachable(ctx) {
		err = t.loadAndProtectImageOnNodes(ctx, t.runner.Applications.LoadImage, t.finalTag)
	}
	err = t.WrapActionError(ctx, "Loading "+RestoredSourceID(t.Step), err)
	if run, is := errors.AsType[*runerr.RunError](err); is {
		run.Diag.Remedy += ". To continue without the image: requeen apply " + cmdline.Exclude(RestoredSourceID(t.Step))
	}
	return err
}

// hasNodeBecomeUnreachable observes the cluster again, and reports whether a node of the step has become unreachable
// while the swarm still answers.
func (t *task) hasNodeBecomeUnreachable(ctx context.Context) bool {
	reached := slices.DeleteFunc(append([]string{t.Step.Node}, t.Step.With...), t.IsUnreachable)
	return t.Observe(ctx) == nil && t.LatestObservation.Swarm != nil && slices.ContainsFunc(reached, t.IsUnreachable)
}

// imageLoader transfers an image to a node. It is a port's LoadImage or StageImage method.
type imageLoader func(context.Context, ports.ImageLoad, func(ports.StoreProgress)) (ports.ImageLoaded, error)

func (t *task) imageLoadRequest(node string) ports.ImageLoad {
	r := t.Step.DataRestore
	l := ports.ImageLoad{
		Shape:        t.PortRequest(),
		RestoreID:    r.ID,
		Repository:   t.Step.Repository,
		Backup:       r.Backup,
		Name:         r.Name,
		ObjectSHA256: r.ObjectSHA256,
		Replace:      r.Replace,
		Tag:          r.Tag,
	}
	l.Node, l.Host = node, *t.LatestObservation.Host(node)
	return l
}

// loadAndProtectImageOnNodes loads the step's image on all of its reachable nodes, and protects the image from a prune.
func (t *task) loadAndProtectImageOnNodes(ctx context.Context, loader imageLoader, reference pruneProtectionReferenceFunc) error {
	var loads []ports.ImageLoad
	for _, name := range append([]string{t.Step.Node}, t.Step.With...) {
		if t.IsUnreachable(name) {
			t.Note(t.Step, "%s can't be reached, so the image is not loaded there", name)
			continue
		}
		loads = append(loads, t.imageLoadRequest(name))
	}
	var mu sync.Mutex
	hold := func(l ports.ImageLoad, loaded ports.ImageLoaded) {
		if err := t.protectImagesFromPrune(ctx, l, reference(l, loaded)); err != nil {
			mu.Lock()
			defer mu.Unlock()
			t.services.NotePruneProtectionFailure(err)
		}
	}
	loaded, err := step.WithIdleTimeout(ctx, t.Step.Timeout(),
		func(call context.Context, moved func()) ([]ports.ImageLoaded, error) {
			report := t.RestoreProgressReporter(RestoredSourceID(t.Step), t.runner.progressMeter())
			return t.loadImagesConcurrently(call, loader, loads, hold, func(p ports.StoreProgress) {
				mu.Lock()
				defer mu.Unlock()
				moved()
				report(p)
			})
		})
	image := t.runner.manifestEntryForSource(t.Step.DataRestore.Backup, RestoredSourceID(t.Step)).Image
	for i, l := range loaded {
		if image != nil && l.ID != "" {
			t.runner.loadedImages = append(t.runner.loadedImages, loadedImage{loads[i].Node, image.Reference, l.ID})
		}
		if l.Aside != "" {
			t.Note(t.Step, "the image that had this tag on %s is now tagged %s", loads[i].Node, l.Aside)
		}
	}
	return err
}

// loadImagesConcurrently runs the image loads concurrently, and calls hold for each node as soon as that node has the image.
func (t *task) loadImagesConcurrently(ctx context.Context, loader imageLoader, loads []ports.ImageLoad,
	hold func(ports.ImageLoad, ports.ImageLoaded), progress func(ports.StoreProgress)) ([]ports.ImageLoaded, error) {
	m := t.runner.progressMeter()
	transferImage := func(l ports.ImageLoad) (ports.ImageLoaded, error) {
		image := meterPart(t.Step, l.Node)
		transfer := m.NewTransfer(image.Source, image)
		defer transfer.FinishAllPartsExcept()
		if loaded, is := t.runner.prefetchedImages[image]; is {
			return loaded.ImageLoaded, nil
		}
		return loader(ctx, l, transfer.WrapProgress(progress))
	}
	load := func(l ports.ImageLoad) (ports.ImageLoaded, error) {
		loaded, err := transferImage(l)
		if err == nil && !t.runner.prefetchedImages[meterPart(t.Step, l.Node)].isProtected {
			hold(l, loaded)
		}
		return loaded, err
	}
	if len(loads) == 1 {
		loaded, err := load(loads[0])
		return []ports.ImageLoaded{loaded}, err
	}
	loaded, errs := parallel.MapWithErrors(loads, t.runner.maxConcurrentNodes(), load)
	return loaded, errors.Join(errs...)
}

// PrepareContainers fetches the images and networks of the containers that a restore starts, before the restore
// replaces data or rolls anything back. It does nothing for other restores, where a container that can't be created
// must not keep the others down.
func (r *Runner) PrepareContainers(ctx context.Context) error {
	replacesData := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && s.Destroys()
	})
	if _, hasBegun := r.Progress.Replacing(); hasBegun || !replacesData && r.Plan.Rollback == nil {
		return nil
	}
	var lacks, sources []string
	var failed document.Step
	for _, s := range r.Plan.Steps {
		if s.Kind != document.RestoreContainers || r.areServicesStoppedFor(s.DataRestore.ID) ||
			!slices.Contains(r.NodesWithRunningEngine(), s.Node) {
			continue
		}
		list := lists.Filter(r.FailedApplications().StepWithoutFailedWorkloads(s).Containers, func(c document.ContainerWork) bool {
			return c.Start && !state.AnyPatternMatchesID(r.Request.LeaveOut, c.Source)
		})
		if len(list) == 0 {
			continue
		}
		problems, err := r.Containers.ReadyContainers(ctx, r.task(s).containerRequest(list))
		if err != nil {
			return containersNotReadyError("The images of the containers on "+s.Node+" can't be checked: "+
				words.Sentence(runerr.WhatHappened(err)), "", err)
		}
		for _, c := range list {
			if why := problems[c.Name]; why != "" {
				lacks = append(lacks,
					fmt.Sprintf("Container %s on %s can't be created: %s", c.Name, s.Node, words.Sentence(why)))
				sources = append(sources, c.Source)
				failed = s
			}
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	err := containersNotReadyError(strings.Join(lacks, " "),
		" To restore the rest, add: "+cmdline.Exclude(sources...), errNoImage)
	if r.Plan.Recovery != nil { // continuing would stop the whole swarm
		return err
	}
	return r.OnStagingFailure(ctx, failed, err, sources...)
}

var errNoImage = errors.New("a container's image is missing")

func containersNotReadyError(detail, alternative string, err error) error {
	return &runerr.RunError{
		Err: err,
		Diag: diag.Diagnostic{
			Severity: diag.Error,
			Code:     diag.NotStaged,
			Summary:  "The restore would leave containers without their images or networks",
			Detail:   detail + " Nothing was stopped or replaced.",
			Remedy:   "Fix that, then run the same command again." + alternative,
		},
	}
}

// prefetchImages loads the images of the step and of the image steps directly after it, up to the first that replaces
// an existing image. Each step later takes its result, or repeats a load that has failed.
func (t *task) prefetchImages(ctx context.Context) {
	if t.Step.ID <= t.runner.lastImagePrefetchStepID {
		return
	}
	steps := imageStepsLoadedTogether(t.Plan.Steps[t.Step.ID-1:])
	t.runner.lastImagePrefetchStepID = t.Step.ID + len(steps) - 1
	t.runner.prefetchedImages = map[meter.SourceTransferKey]prefetchedImage{}
	m := t.runner.progressMeter()
	report := t.RestoreProgressReporter("images", m)
	t.awaitStagedImages(ctx, report)
	var mu sync.Mutex
	parallel.Each(t.runner.imageBatches(steps), t.runner.maxConcurrentNodes(), func(b imageBatch) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var loaded []ports.ImageLoaded
		b.transfer(ctx, m, func(ctx context.Context, progress func(int, ports.StoreProgress)) {
			loaded, _ = t.runner.Applications.LoadImages(ctx, b.loads, progress)
		}, func(s document.Step, p ports.StoreProgress) {
			mu.Lock()
			defer mu.Unlock()
			if report(p); s.ID != t.Step.ID && t.IsStopRequested() {
				cancel()
			}
		})
		isProtected := t.protectPrefetchedImages(ctx, b.loads, loaded)
		mu.Lock()
		defer mu.Unlock()
		for i, l := range loaded {
			t.runner.prefetchedImages[meterPart(b.steps[i], b.node)] = prefetchedImage{l, isProtected}
		}
	})
}

// prefetchedImage is the result of a load that an earlier step has made.
type prefetchedImage struct {
	ports.ImageLoaded
	isProtected bool // a holder protects it from a prune
}

// loadedImage records the ID that an image from a backup has received on a node.
type loadedImage struct{ node, reference, id string }
