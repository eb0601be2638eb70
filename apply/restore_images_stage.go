package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// stageImages brings images to their nodes and makes the swarm's networks, before a restore into a living swarm stops
// anything. The steps then only give tags.
func (r *runner) stageImages(ctx context.Context) error {
	stager, canStage := r.Applications.(ports.ImageStager)
	if !canStage || r.plan.Recovery != nil || len(r.plan.Steps) == 0 {
		return nil
	}
	stop := slices.IndexFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Quiesce && s.RestoresData() })
	if stop >= 0 && r.withheldFor(r.plan.Steps[stop].DataRestore.ID) {
		return nil
	}
	if err := r.pullImages(ctx, stager); err != nil || stop < 0 {
		return err
	}
	for _, s := range r.plan.Steps[stop:] {
		if r.stopAsked() {
			return ErrInterrupted
		}
		if err := r.task(s).stage(ctx, stager); err != nil {
			if err := r.stageFailed(ctx, s, err, r.stagedParts(s)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// stagedParts returns a step's image with the services that are to run it. Their current specs may name another one.
func (r *runner) stagedParts(s plan.Step) []string {
	parts := restore.Parts(s)
	for _, image := range r.plan.Images {
		if s.Kind == plan.LoadImage && state.LocalTag(image.Reference) == state.LocalTag(state.SourceSubject(s.DataRestore.Name)) {
			parts = append(parts, restore.ServicePrefix+image.Service)
		}
	}
	return parts
}

// stage does the part of a step that can fail and changes no application.
func (t *task) stage(ctx context.Context, stager ports.ImageStager) error {
	switch s := t.step; {
	case t.journal.Intended(s.ID) || t.journal.Done(s.ID) || t.isGivenUp(s):
	case s.Kind == plan.LoadImage && !state.NamedBy(t.req.LeaveOut, sourceOf(s)):
		t.emit(Event{Type: Note, Text: t.routine.Mark("loads " + sourceOf(s) + " before anything is stopped"), Routine: t.routine})
		if err := t.loadOnNodes(ctx, stager.StageImage); err != nil {
			return notStaged(sourceOf(s)+" can't be loaded", "Fix that, then run the same command again. To go on without the image, add: -exclude="+sourceOf(s), err)
		}
	case s.Kind == plan.CreateObjects && s.Objects.Kind == "network":
		if err := t.Objects.BringBack(ctx, ObjectsBack{Shape: t.shape(), Repository: s.Repository, ObjectsBack: *s.Objects}, func(int) {}); err != nil {
			return notStaged("A network can't be made", "Fix that, then run the same command again.", err)
		}
	}
	return nil
}

func notStaged(summary, remedy string, err error) error {
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.NotStaged, Summary: summary,
		Detail: words.Sentence(diag.Hide(whatHappened(err))) + " Nothing was stopped or replaced for it.", Remedy: remedy}}
}

// pullImages pulls the images of the services that work now. The swarm pulls those of the others.
func (r *runner) pullImages(ctx context.Context, stager ports.ImageStager) error {
	for _, image := range lists.Filter(r.plan.Images, func(image plan.ServiceImage) bool {
		return image.Required && !r.failures().HasService(image.Service)
	}) {
		if r.stopAsked() {
			return ErrInterrupted
		}
		r.emit(Event{Type: Note, Text: "pulls " + image.Pull + " before anything is stopped"})
		failed := eachNode(image.Nodes, func(_ int, node string) error {
			pull := ports.RegistryImage{Node: node, Reference: image.Pull, Service: image.Service, Repository: image.Repository, Backup: image.Backup}
			err := stager.PullImage(ctx, pull)
			if pull.Backup = r.newestBackupIn(image.Repository); err != nil && pull.Backup > image.Backup { // the old login may have expired
				err = stager.PullImage(ctx, pull)
			}
			return err
		})
		if len(failed) == 0 {
			continue
		}
		remedy := fmt.Sprintf("Pull it on %s, after docker login if need be, then run the same command again: docker pull %s", words.List(image.Nodes), image.Pull)
		if r.plan.Rollback != nil && image.Pin != "" {
			remedy += ". To keep the current image, add: -exclude=" + state.DataImage + "." + state.SourceName(image.Reference, "")
		}
		err := notStaged("The image of service "+image.Service+" can't be pulled", remedy, failed[0])
		if err := r.stageFailed(ctx, r.plan.Steps[0], err, restore.ServicePrefix+image.Service); err != nil {
			return err
		}
	}
	return nil
}

// newestBackupIn returns the ID of a repository's newest backup, or "".
func (r *runner) newestBackupIn(repository string) (id string) {
	if repo := r.seen.Repository(repository); repo != nil {
		for _, b := range repo.Backups {
			id = max(id, b.ID)
		}
	}
	return id
}

// wrongImages returns, by the names of services, why their tasks do not count: they run another image than in the backup.
func (t *task) wrongImages(ctx context.Context) map[string]string {
	stager, canList := t.Applications.(ports.ImageStager)
	known := lists.Filter(t.plan.Images, func(image plan.ServiceImage) bool { return len(image.IDs) > 0 })
	if !canList || len(known) == 0 {
		return nil
	}
	wrong := map[string]string{}
	for _, node := range t.engineNodes() {
		storage, err := stager.Storage(ctx, node)
		if err != nil {
			t.note(t.step, "the images of the tasks on %s are not compared with the backup: %s", node, oneText(err))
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
func (t *task) isWrongImage(image plan.ServiceImage, id, node string, storage *state.Storage) bool {
	isIt := func(reference string) bool {
		found := storage.Resolve(reference)
		return found != nil && found.ID == id
	}
	if isIt(image.Pin) || slices.ContainsFunc(image.IDs, func(known string) bool { return known == id || isIt(image.Reference+"@"+known) }) {
		return false
	}
	if loaded := t.ahead.loadedImages; slices.ContainsFunc(loaded, func(l loadedImage) bool { return l.node == node && l.reference == image.Reference }) {
		return !slices.Contains(loaded, loadedImage{node, image.Reference, id})
	}
	isOtherStore := image.Store != "" && (image.Store == state.StoreContainerd) != t.host(node).Engine.ContainerdImages
	return !isOtherStore
}
