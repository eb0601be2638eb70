package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// The end of a restore asks whether each task and container has the restored data behind its mounts.

// faultsInside names the containers that do not see a place which the run has restored, or can't use its files.
func (t *awaitTask) faultsInside(ctx context.Context) (texts []string) {
	restored := lists.Filter(t.Plan.Steps, func(s plan.Step) bool {
		return t.room.hasRestored(s) && s.DataRestore.Dump == nil
	})
	nodes := lists.Filter(t.EngineNodes(), func(node string) bool {
		return slices.ContainsFunc(restored, func(s plan.Step) bool { return s.Node == node })
	})
	found := parallel.Map(nodes, parallel.All, func(node string) []state.Debt {
		stepsOf := func(m state.LiveMount) []plan.Step {
			return lists.Filter(restored, func(s plan.Step) bool {
				return s.Node == node && m.PlaceIn(s.DataRestore.Volume, s.DataRestore.Path) != ""
			})
		}
		isRestored := func(m state.LiveMount) bool { return len(stepsOf(m)) > 0 }
		mounts, err := t.Optional.LiveMounts(ctx, node, t.Host(node).MachineID, isRestored)
		if err != nil || slices.ContainsFunc(mounts, func(m state.LiveMount) bool { return m.IsUnreadable }) {
			mounts, err = t.Optional.LiveMounts(ctx, node, t.Host(node).MachineID, isRestored) // a container may have been ending
		}
		if err != nil {
			text := fmt.Sprintf("It is not known whether the containers on %s see the restored data: %s", node, runerr.OneText(err))
			return []state.Debt{state.Debt{}.WithFaults(state.Fault{Kind: state.FaultUnreadableMount, Node: node, Text: text})}
		}
		var debts []state.Debt
		for _, m := range mounts {
			debt := state.Debt{Name: m.Container, Node: node}
			if m.Service != "" {
				debt = state.Debt{Name: m.Service}
			}
			if kind, text := mountFault(t.Seen.Swarm, m, node, t.placesAtBackup(m, stepsOf(m))); kind != "" {
				fault := state.Fault{Kind: kind, Sources: lists.Map(stepsOf(m), Source), Node: node, Target: m.Target, Text: text}
				debts = append(debts, debt.WithFaults(fault))
			}
		}
		return debts
	})
	for _, d := range slices.Concat(found...) {
		if texts = lists.AppendNew(texts, d.Fault); d.Name != "" {
			t.oweFault(ctx, d)
		}
	}
	return texts
}

// hasRestored reports whether a step has put data in their place.
func (r *Runner) hasRestored(s plan.Step) bool {
	outcome, isDone := r.Journal.Outcomes[s.ID]
	isPassedOver := outcome.Kept || outcome.LeftOut
	return s.Kind == plan.RestoreVolume && isDone && !isPassedOver
}

// placeAtBackup is a mounted path as containers saw it at a backup.
type placeAtBackup struct {
	state.MountedPlace
	backup, source string
	restoredAt     time.Time // by the host's clock
}

// placesAtBackup returns the backups' notes of a mount that some steps have restored. Older backups have none.
func (t *awaitTask) placesAtBackup(m state.LiveMount, steps []plan.Step) (places []placeAtBackup) {
	for _, s := range steps {
		r := s.DataRestore
		for _, p := range t.room.heldSource(r.Backup, Source(s)).Places {
			if p.Path == m.PlaceIn(r.Volume, r.Path) {
				places = append(places, placeAtBackup{p, r.Backup, Source(s), t.Journal.Outcomes[s.ID].At.Add(t.Host(s.Node).ClockSkew)})
			}
		}
	}
	return places
}

// mountFault says what is wrong with a mount, and how to fix that. The kind is "" if nothing is wrong.
func mountFault(swarm *state.Swarm, m state.LiveMount, node string, before []placeAtBackup) (state.FaultKind, string) {
	subject, restart := "Container "+m.Container, "On "+node+":\n$ docker restart "+m.Container
	if m.Service != "" {
		subject, restart = "Service "+m.Service, "On a manager:\n$ "+health.RestartCommand(swarm, m.Service)
	}
	if m.IsUnreadable {
		return state.FaultUnreadableMount, fmt.Sprintf("%s on %s may not see the restored data, because its mount %s can't be read. "+
			"Make sure that %s is readable on the host, then restart. %s", subject, node, m.Target, m.Path, restart)
	}
	// The container has ended, which the wait for it judges. Or it has changed its root or mounts through a link, which
	// healthy images do at every start.
	if m.Seen == nil {
		return "", ""
	}
	hasItsOwner := slices.ContainsFunc(before, func(p placeAtBackup) bool { return p.Owner == m.Seen.Owner })
	switch {
	case m.IsOutdated:
		return state.FaultOutdatedMount, fmt.Sprintf("%s on %s has other files at %s than the restored %s. A restart brings the restored ones. %s", subject, node, m.Target, m.Path, restart)
	case m.Seen.Owner == state.ForeignOwner && m.IsPlainVolume && !hasItsOwner: // the host's root often owns another directory
		return state.FaultOwner, fmt.Sprintf("%s on %s can't use the volume %s, whose owner is no user of its container. Set userns-remap in /etc/docker/daemon.json as it was on the old host, and restore again.",
			subject, node, m.Volume)
	case len(before) == 0 || m.ChangedAt.After(m.StartedAt) || m.ChangedAt.After(before[0].restoredAt): // an application may empty a directory, or take it over
		return "", ""
	case before[0].HasFiles && !m.Seen.HasFiles:
		return state.FaultNoFiles, fmt.Sprintf("%s on %s has no files at %s, and had some at the backup. To restore them again:\n$ requeen apply -restore=%s -only=%s",
			subject, node, m.Target, before[0].backup, words.Argument(before[0].source))
	case !hasItsOwner && before[0].Owner != state.ForeignOwner:
		return state.FaultOwner, fmt.Sprintf("%s on %s sees another owner of %s than user %d, who had it at the backup. On %[2]s:\n$ chown -hR --from=%[5]d %[6]d %[7]s",
			subject, node, m.Target, before[0].Owner, m.HostOwner, before[0].Owner+m.UserOffset, words.Argument(m.Path))
	}
	return "", ""
}

// listedBackup returns a backup of any repository, or an empty one.
func (t *awaitTask) listedBackup(id string) *state.Backup {
	for _, r := range t.Seen.Repositories {
		if b := lists.Pointer(r.Backups, func(b *state.Backup) bool { return b.ID == id }); b != nil {
			return b
		}
	}
	return &state.Backup{ID: id}
}

// wrongImages returns, by the names of services, why their tasks do not count: they run another image than in the backup.
func (t *awaitTask) wrongImages(ctx context.Context) map[string]string {
	known := lists.Filter(t.Plan.Images, func(image plan.ServiceImage) bool { return len(image.IDs) > 0 })
	if t.Optional.ImageStager == nil || len(known) == 0 {
		return nil
	}
	wrong := map[string]string{}
	for _, node := range t.EngineNodes() {
		storage, err := t.Optional.ImageStager.Storage(ctx, node)
		if err != nil {
			t.Note(t.Step, "the images of the tasks on %s are not compared with the backup: %s", node, runerr.OneText(err))
		}
		for _, image := range known {
			for _, id := range storage.RunningImages(image.Service) {
				if t.isWrongImage(image, id, node, &storage) {
					wrong[image.Service] = fmt.Sprintf("its task on %s has the image %s, not %s as in backup %s. Its tag has moved, so roll its application back to that backup with a new plan",
						node, state.ShortDigest(id), state.ShortDigest(image.IDs[0]), image.Backup)
				}
			}
		}
	}
	return wrong
}

// isWrongImage reports whether the image id of a node is known not to be the one that a service ran.
func (t *awaitTask) isWrongImage(image plan.ServiceImage, id, node string, storage *state.Storage) bool {
	isIt := func(reference string) bool {
		found := storage.Resolve(reference)
		return found != nil && found.ID == id
	}
	if isIt(image.Pin) || slices.ContainsFunc(image.IDs, func(known string) bool { return known == id || isIt(image.Reference+"@"+known) }) {
		return false
	}
	if loaded := t.room.loadedImages; slices.ContainsFunc(loaded, func(l loadedImage) bool { return l.node == node && l.reference == image.Reference }) {
		return !slices.Contains(loaded, loadedImage{node, image.Reference, id})
	}
	isOtherStore := image.Store != "" && (image.Store == state.StoreContainerd) != t.Host(node).Engine.ContainerdImages
	return !isOtherStore
}
