package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// At the end of a restore, the run checks that each task and container sees the restored data through its mounts.

// checkRestoredMounts returns a message for each container that does not see the restored data or can't use its files,
// and records the faults.
func (t *awaitTask) checkRestoredMounts(ctx context.Context) (texts []string) {
	restored := lists.Filter(t.Plan.Steps, func(s document.Step) bool {
		return t.runner.hasRestoredData(s) && s.DataRestore.Dump == nil
	})
	nodes := lists.Filter(t.NodesWithRunningEngine(), func(node string) bool {
		return slices.ContainsFunc(restored, func(s document.Step) bool { return s.Node == node })
	})
	found := parallel.Map(nodes, parallel.Unlimited, func(node string) []state.Debt {
		stepsOf := func(m state.LiveMount) []document.Step {
			return lists.Filter(restored, func(s document.Step) bool {
				return s.Node == node && m.PlaceIn(s.DataRestore.Volume, s.DataRestore.Path) != ""
			})
		}
		isRestored := func(m state.LiveMount) bool { return len(stepsOf(m)) > 0 }
		mounts, err := t.runner.Applications.LiveMounts(ctx, node, t.LastObservedHost(node).MachineID, isRestored)
		if err != nil || slices.ContainsFunc(mounts, func(m state.LiveMount) bool { return m.IsUnreadable }) {
			// a container may have been exiting
			mounts, err = t.runner.Applications.LiveMounts(ctx, node, t.LastObservedHost(node).MachineID, isRestored)
		}
		if err != nil {
			text := fmt.Sprintf("It is not known whether the containers on %s see the restored data: %s", node,
				runerr.OneText(err))
			return []state.Debt{state.Debt{}.WithFaults(state.Fault{
				Kind: state.FaultUnreadableMount,
				Node: node,
				Text: text,
			})}
		}
		var debts []state.Debt
		for _, m := range mounts {
			debt := state.Debt{Name: m.Container, Node: node}
			if m.Service != "" {
				debt = state.Debt{Name: m.Service}
			}
			before := t.mountsAtBackup(m, stepsOf(m))
			if kind, text := diagnoseRestoredMount(t.LatestObservation.Swarm, m, node, before); kind != "" {
				fault := state.Fault{
					Kind:    kind,
					Sources: lists.Map(stepsOf(m), RestoredSourceID),
					Node:    node,
					Target:  m.Target,
					Text:    text,
				}
				if kind == state.FaultNoFiles {
					fault = fault.Recommending(nil, cmdline.ApplyRestore(before[0].backupID, before[0].source))
				}
				debts = append(debts, debt.WithFaults(fault))
			}
		}
		return debts
	})
	for _, d := range slices.Concat(found...) {
		if texts = lists.AppendIfAbsent(texts, d.Fault); d.Name != "" {
			t.recordDifferenceFromBackup(ctx, d)
		}
	}
	return texts
}

// hasRestoredData reports whether a step has finished and has actually written its volume, directory or dump.
func (r *Runner) hasRestoredData(s document.Step) bool {
	outcome, isDone := r.Journal.Outcomes[s.ID]
	isPassedOver := outcome.Kept || outcome.LeftOut
	return s.Kind == document.RestoreVolume && isDone && !isPassedOver
}

// mountAtBackup describes a mounted path as containers saw it at the time of a backup.
type mountAtBackup struct {
	state.MountedPlace
	backupID, source string
	restoredAt       time.Time // restoredAt is when the path was restored, by the host's clock.
}

// mountsAtBackup returns what the backups of the given steps recorded about a mount's path. Older backups record
// nothing.
func (t *awaitTask) mountsAtBackup(m state.LiveMount, steps []document.Step) (places []mountAtBackup) {
	for _, s := range steps {
		r := s.DataRestore
		for _, p := range t.runner.manifestEntryForSource(r.Backup, RestoredSourceID(s)).Places {
			if p.Path == m.PlaceIn(r.Volume, r.Path) {
				places = append(places,
					mountAtBackup{
						p, r.Backup, RestoredSourceID(s),
						t.Journal.Outcomes[s.ID].At.Add(t.LastObservedHost(s.Node).ClockSkew),
					})
			}
		}
	}
	return places
}

// diagnoseRestoredMount returns the kind of problem that a container has with a restored mount, and a message with the
// remedy. The kind is "" if there is no problem. The caller adds the restore to the message of FaultNoFiles.
func diagnoseRestoredMount(swarm *state.Swarm, m state.LiveMount, node string, before []mountAtBackup) (state.FaultKind, string) {
	subject, restart := "Container "+m.Container, "On "+node+":\n$ docker restart "+m.Container
	if m.Service != "" {
		subject, restart = "Service "+m.Service, "On a manager:\n$ "+health.SafeRestartCommand(swarm, m.Service)
	}
	if m.IsUnreadable {
		return state.FaultUnreadableMount,
			fmt.Sprintf("%s on %s may not see the restored data, because its mount %s can't be read. "+
				"Make sure that %s is readable on the host, then restart. %s", subject, node, m.Target, m.Path, restart)
	}
	// Either the container has exited, which the await step reports, or it has changed its root or mounts through a
	// symlink, as some healthy images do at every start.
	if m.Seen == nil {
		return "", ""
	}
	hasItsOwner := slices.ContainsFunc(before, func(p mountAtBackup) bool { return p.Owner == m.Seen.Owner })
	switch {
	case m.IsOutdated:
		return state.FaultOutdatedMount,
			fmt.Sprintf("%s on %s has other files at %s than the restored %s. A restart brings the restored ones. %s",
				subject, node, m.Target, m.Path, restart)
	// other directories are often owned by the host's root
	case m.Seen.Owner == state.UnmappedOwner && m.IsPlainVolume && !hasItsOwner:
		return state.FaultOwner, fmt.Sprintf("%s on %s can't use the volume %s, "+
			"whose owner is no user of its container. "+
			"Set userns-remap in /etc/docker/daemon.json as it was on the old host, and restore again.",
			subject, node, m.Volume)
	case len(before) == 0:
		return "", ""
	case m.ChangedAt.After(m.StartedAt) || m.ChangedAt.After(before[0].restoredAt):
		// An application may empty a directory, or change its owner.
		return "", ""
	case before[0].HasFiles && !m.Seen.HasFiles:
		return state.FaultNoFiles, fmt.Sprintf("%s on %s has no files at %s, and had some at the backup. "+
			"To restore them again: ", subject, node, m.Target)
	case !hasItsOwner && before[0].Owner != state.UnmappedOwner:
		return state.FaultOwner, fmt.Sprintf("%s on %s sees another owner of %s than user %d, "+
			"who had it at the backup. On %[2]s:\n$ chown -hR --from=%[5]d %[6]d %[7]s",
			subject, node, m.Target, before[0].Owner, m.HostOwner, before[0].Owner+m.UserOffset, words.Argument(m.Path))
	}
	return "", ""
}

// backupOrStubByID returns the backup with the given ID from any observed repository. If there is none, it returns a backup
// with only the ID set.
func (r *Runner) backupOrStubByID(id string) *state.Backup {
	for _, repo := range r.LatestObservation.Repositories {
		if b := lists.FindPointer(repo.Backups, func(b *state.Backup) bool { return b.ID == id }); b != nil {
			return b
		}
	}
	return &state.Backup{ID: id}
}

// imageMismatchMessagesByService returns a message, by service name, for each service with a task that runs a different
// image than at the backup.
func (t *awaitTask) imageMismatchMessagesByService(ctx context.Context) map[string]string {
	known := lists.Filter(t.Plan.Images, func(image document.ServiceImage) bool { return len(image.IDs) > 0 })
	if len(known) == 0 {
		return nil
	}
	wrong := map[string]string{}
	nodes := t.NodesWithRunningEngine()
	storages, failures := parallel.MapWithErrors(nodes, parallel.Unlimited, func(node string) (state.Storage, error) {
		return t.runner.Applications.Storage(ctx, node)
	})
	for i, node := range nodes {
		storage, err := storages[i], failures[i]
		if err != nil {
			t.Note(t.Step, "the images of the tasks on %s could not be compared with the backup: %s", node,
				runerr.OneText(err))
		}
		for _, image := range known {
			for _, id := range storage.RunningImages(image.Service) {
				if t.imageDiffersFromBackup(image, id, node, &storage) {
					wrong[image.Service] = fmt.Sprintf("its task on %s has the image %s, not %s as in backup %s. "+
						"Its tag has moved, so roll its application back to that backup with a new plan",
						node, state.ShortDigest(id), state.ShortDigest(image.IDs[0]), image.Backup)
				}
			}
		}
	}
	return wrong
}

// imageDiffersFromBackup reports whether the image with the given ID on a node is known to differ from the image that the service
// ran at the backup.
func (t *awaitTask) imageDiffersFromBackup(image document.ServiceImage, id, node string, storage *state.Storage) bool {
	isIt := func(reference string) bool {
		found := storage.Resolve(reference)
		return found != nil && found.ID == id
	}
	isKnownID := func(known string) bool { return known == id || isIt(image.Reference+"@"+known) }
	if isIt(image.Pin) || slices.ContainsFunc(image.IDs, isKnownID) {
		return false
	}
	isLoadOfImage := func(l loadedImage) bool { return l.node == node && l.reference == image.Reference }
	if loaded := t.runner.loadedImages; slices.ContainsFunc(loaded, isLoadOfImage) {
		return !slices.Contains(loaded, loadedImage{node, image.Reference, id})
	}
	isOtherStore := image.Store != "" &&
		(image.Store == state.ImageStoreContainerd) != t.LastObservedHost(node).Engine.ContainerdImages
	return !isOtherStore
}
