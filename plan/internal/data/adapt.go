package data

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// AdaptStep plans that services name the successors of lost nodes, the images that were loaded and the volumes that
// hold the data of their anonymous ones, and that they lose the constraints which no node fulfils.
// only are the services that may be changed, nil for all.
func (p *Planner) AdaptStep(r Restore, only []string) {
	work := document.Adaptation{Successors: r.To.successors}
	for _, load := range r.Images {
		if reference := load.Held.Image.Reference; state.IsPinned(reference) && !slices.Contains(work.Images, reference) {
			work.Images = append(work.Images, reference)
		}
	}
	var hazards []document.Hazard
	for _, d := range r.List {
		v := d.Place.Replaces
		if v == nil || slices.Contains(work.Volumes, *v) {
			continue
		}
		if a := state.FindApplication(r.To.Services, v.Service); !r.To.Known || a != nil && !a.MountsVolume(v.Named()) {
			h := VolumeHazard(*v)
			if d.Held.Lasting != nil && d.Held.Lasting.Files == 0 && len(d.Held.Databases) == 0 {
				h.Remedy, h.Task = "Nothing: the volume has no files but logs and caches.", document.Task{}
			}
			work.Volumes, hazards = append(work.Volumes, *v), append(hazards, h)
		}
	}
	for i := range r.To.Services {
		a := &r.To.Services[i]
		if a.Finished && r.Purpose != Recovery { // a change would run it again
			continue
		}
		if dropped := p.dropConstraints(r, a); len(dropped) > 0 {
			work.Dropped = append(work.Dropped, document.DroppedConstraints{Service: a.Name, Constraints: dropped})
			hazards = append(hazards, document.Hazard{Code: diag.ConstraintDropped, Remedy: diag.Remedy(diag.ConstraintDropped),
				Text: fmt.Sprintf("Service %s loses %s %s, which no host fulfils.", a.Name, words.Plural(len(dropped), "the constraint", "the constraints"), words.List(dropped)),
				Task: document.Task{Kind: document.TaskRequired, Instruction: "Remove the constraint where the service is deployed from."}})
		}
		if image := p.plan.ImageOf(a.Name); image.Pin != "" {
			hazards = append(hazards, pinHazard(image))
		}
		if text := Adaptation(a, r.To, work.Images); text != "" {
			h := document.Hazard{Code: diag.ServiceAdapted, Text: words.Sentence(text), Remedy: diag.Remedy(diag.ServiceAdapted)}
			if changesConstraints := Adaptation(a, r.To, nil) != ""; changesConstraints {
				h = h.AsTask(document.TaskRequired)
			}
			hazards = append(hazards, h)
		}
	}
	reason := strings.Join(lists.Map(hazards, func(h document.Hazard) string { return h.Text }), " ")
	switch {
	case !r.To.Known && len(work.Successors)+len(work.Images) > 0:
		reason = strings.TrimSpace("Points placement constraints that name a replaced host to its successor, and services whose image digest is lost to the loaded image. " + reason)
	case len(hazards) == 0:
		return
	default:
		reason = "Changes what can't run as it was. " + reason
	}
	id := p.Step(r.Through, document.Adapt, document.Safe, ReleaseTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: only}, "%s", reason)
	p.plan.Steps[id-1].Adapt = &work
	for _, h := range hazards {
		h.Step = id
		p.plan.Hazards = append(p.plan.Hazards, h)
	}
}

// VolumeHazard says that a service gets a named volume in place of an anonymous one.
func VolumeHazard(v state.ServiceVolume) document.Hazard {
	return document.Hazard{Code: diag.ServiceAdapted,
		Text: fmt.Sprintf("Service %s gets the volume %s at %s, because its next task would start with an empty anonymous one.", v.Service, v.Named(), v.Target),
		Remedy: fmt.Sprintf("The next deployment starts %s without these data unless its stack's file has the volume. Write into the service: volumes: [%q], and at the top level: volumes: {%s: {name: %[3]s}}",
			v.Service, v.Named()+":"+v.Target, v.Named())}.AsTask(document.TaskRequired)
}

// dropConstraints takes the constraints from a service that ran, if a recovery leaves no node for it. It drops those
// that keep the service from the node with its data, or else the fewest.
func (p *Planner) dropConstraints(r Restore, a *state.Application) []string {
	ran := r.Purpose == Recovery && r.ran(a) || r.Purpose == Continuation && p.cluster.Observed.Swarm.Epoch == r.ID && (a.IsToRun() || slices.Contains(r.Withheld, a.Name))
	if !ran || len(r.To.Takers(a)) > 0 || slices.ContainsFunc(p.cluster.Nodes, r.To.lacks) {
		return nil
	}
	nodes := lists.Filter(r.To.Nodes, func(n TargetNode) bool { return n.Declared != nil })
	withData := lists.Filter(nodes, func(n TargetNode) bool {
		return slices.ContainsFunc(r.List, func(d Restored) bool { return d.Node == n.Declared && !d.Held.Shared && Uses(a, &d.Place) })
	})
	if len(withData) > 0 {
		nodes = withData
	}
	if len(nodes) == 0 {
		return nil
	}
	nearest := slices.MinFunc(nodes, func(x, y TargetNode) int { return len(r.To.unfulfilled(a, x)) - len(r.To.unfulfilled(a, y)) })
	if r.To.dropped == nil {
		r.To.dropped = map[string][]string{}
	}
	r.To.dropped[a.Name] = r.To.unfulfilled(a, nearest)
	return r.To.dropped[a.Name]
}

// lacks reports whether a declared node that is to take tasks is not among the nodes. It may still come.
func (d *Target) lacks(n *cluster.Node) bool {
	takesTasks := n.Declared.Availability == "" || n.Declared.Availability == schema.AvailabilityActive
	return takesTasks && !slices.ContainsFunc(d.Nodes, func(o TargetNode) bool { return o.Declared == n })
}

// Adaptation says what changes of a service, "" where nothing does.
func Adaptation(a *state.Application, to *Target, images []string) string {
	var changes []string
	own := to.keptConstraints(a)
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
