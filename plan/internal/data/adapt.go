package data

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// AdaptStep plans that services name the successors of lost nodes, and the images that were loaded.
// only are the services that may be changed, nil for all.
func (p *Planner) AdaptStep(r Restore, only []string) {
	work := document.Adaptation{Successors: r.To.successors}
	for _, load := range r.Images {
		if reference := load.Held.Image.Reference; state.IsPinned(reference) && !slices.Contains(work.Images, reference) {
			work.Images = append(work.Images, reference)
		}
	}
	var changes []string
	for i := range r.To.Services {
		if text := Adaptation(&r.To.Services[i], r.To, work.Images); text != "" {
			changes = append(changes, text)
		}
	}
	reason := "Changes what can't run as it was. " + strings.Join(changes, ". ")
	switch {
	case !r.To.Known && len(work.Successors)+len(work.Images) > 0:
		reason = "Points placement constraints that name a replaced host to its successor, and services whose image digest is lost to the loaded image"
	case len(changes) == 0:
		return
	}
	id := p.Step(r.Through, document.Adapt, document.Safe, ReleaseTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: only}, "%s", reason)
	p.plan.Steps[id-1].Adapt = &work
	for _, text := range changes {
		p.hazard(diag.ServiceAdapted, id, "", "%s", text)
	}
}

// Adaptation says what changes of a service, "" where nothing does.
func Adaptation(a *state.Application, to *Destination, images []string) string {
	var changes []string
	own := state.OwnConstraints(a.Constraints)
	for i, c := range to.constraints(a) {
		if c != own[i] {
			changes = append(changes, fmt.Sprintf("the constraint %s in place of %s", c, own[i]))
		}
	}
	if slices.Contains(images, a.Image) {
		changes = append(changes, fmt.Sprintf("the image %s, because an image loses its digest when it is loaded", state.LocalTag(a.Image)))
	}
	if len(changes) == 0 {
		return ""
	}
	return "Service " + a.Name + " gets " + words.List(changes)
}
