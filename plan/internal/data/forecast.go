package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// Forecast says for each service of a recovery whether it will be able to run.
func (p *Planner) Forecast(r Restore) {
	type problem struct{ text, service string }
	var problems []problem
	for i := range r.To.Services {
		a := &r.To.Services[i]
		f := document.ServiceForecast{Name: a.Name, Ran: r.ran(a), Finished: a.StaysFinished()}
		takers := r.To.Takers(a)
		if len(takers) == 0 {
			f.Problems = append(f.Problems, noNode(r.To.constraints(a)))
		}
		takers = p.forecastData(&f, a, r, takers)
		p.forecastImage(&f, a, r, takers)
		for _, n := range takers {
			if n.Declared != nil {
				f.Nodes = append(f.Nodes, n.Declared.Declared.Name)
			}
		}
		if f.Finished {
			f.Problems = nil
		}
		p.plan.Services = append(p.plan.Services, f)
		for _, text := range f.Problems {
			if f.Ran {
				problems = append(problems, problem{text, a.Name})
			}
		}
	}
	for _, group := range words.Alike(problems, func(o problem) string { return o.text }) {
		names := lists.Map(group, func(o problem) string { return o.service })
		p.hazard(diag.ServiceWontRun, 0, "", "%s %s may not run: %s", words.Plural(len(names), "Service", "Services"), words.Few(names, 8), group[0].text)
	}
}

// ran reports whether a service worked at the backup's time, or only waited for something that the restore brings.
func (r Restore) ran(a *state.Application) bool {
	return !a.Finished && (a.Ran() || isWithheld(a) || r.waitedForNode(a))
}

// isWithheld reports whether a service is to have tasks, and the backup shows it between two of them or before
// its first: as it is right after a quiesce.
func isWithheld(a *state.Application) bool {
	return !a.IsJob() && state.HomeIn(a.Constraints) != ""
}

func noNode(constraints []string) string {
	if len(constraints) == 0 {
		return "no node takes tasks"
	}
	return "no node that takes tasks fulfils " + words.List(constraints)
}

// forecastData notes the data that a service gets and lacks, and returns the nodes that it starts on then.
func (p *Planner) forecastData(f *document.ServiceForecast, a *state.Application, r Restore, takers []TargetNode) []TargetNode {
	var homes []*cluster.Node
	isFed := false
	for _, d := range r.List {
		if d.IsDump() && d.Place.Dump.Service == a.Name {
			f.Data, isFed = append(f.Data, d.Held.ID()), true
		}
		if !WorkedWith(a, &d.Place, d.Held) && (len(a.Tasks) > 0 && d.Held.NodeID != "" || !Uses(a, &d.Place)) {
			continue
		}
		f.Data = append(f.Data, d.Held.ID())
		switch {
		case d.Held.Shared || slices.Contains(homes, d.Node):
		case slices.ContainsFunc(takers, func(n TargetNode) bool { return n.Declared == d.Node }):
			homes = append(homes, d.Node)
		case len(takers) > 0:
			f.Problems = append(f.Problems, fmt.Sprintf("%s goes to %s, where it can't start", d.Held.ID(), d.Place.Node))
		}
	}
	if len(homes) > 1 && a.Mode == state.ModeReplicated {
		f.Problems = append(f.Problems, fmt.Sprintf("its tasks have their data on %s, and the swarm chooses where each one starts", cluster.Names(homes)))
	}
	if len(homes) == 1 && a.Mode == state.ModeReplicated {
		takers = slices.DeleteFunc(takers, func(n TargetNode) bool { return n.Declared != homes[0] })
	}
	if areAllNew(takers) && !isFed {
		f.Problems = append(f.Problems, p.unrestored(a, r, takers)...)
	}
	return takers
}

// areAllNew reports whether there are nodes, and all are hosts that have nothing of a swarm.
func areAllNew(nodes []TargetNode) bool {
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n TargetNode) bool { return n.Declared == nil || !n.Declared.Fresh() })
}

// unrestored says which mounts of a service nothing fills on new hosts.
func (p *Planner) unrestored(a *state.Application, r Restore, takers []TargetNode) (problems []string) {
	for _, m := range a.Mounts {
		one := &state.Application{Mounts: []state.DataMount{m}}
		isRestored := slices.ContainsFunc(r.List, func(d Restored) bool {
			return Uses(one, &d.Place) && (m.Type == state.MountVolume || !state.Within(d.Place.Path, m.Source) || d.Place.Path == m.Source)
		})
		isThere := slices.ContainsFunc(takers, func(n TargetNode) bool { return hasSource(n.Declared.Host.Storage, m) })
		switch {
		case isRestored || isThere || p.isMadeEmpty(r, m.Directory()) || m.Shared:
		case m.Directory() != "" && applications.IsData(m.Directory(), ""):
			problems = append(problems, fmt.Sprintf("%s is not restored, and has to be there on its host", m.Directory()))
		case m.Directory() == "" && !a.Excluded && !p.isDismissed(r.From.Backup, m.Source):
			problems = append(problems, fmt.Sprintf("its volume %s is not restored, so it starts with an empty one", m.Source))
		}
	}
	return problems
}

// isDismissed reports whether a backup of all applications does not list a volume: somebody has left it out.
func (p *Planner) isDismissed(b *state.Backup, volume string) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Found }) &&
		!slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return state.SourceMatches(volume, state.SourceSubject(d.Name)) })
}

// hasSource reports whether a host is seen to have what a mount names.
func hasSource(storage *state.Storage, m state.DataMount) bool {
	if storage == nil {
		return false
	}
	if m.Type == state.MountVolume {
		return slices.ContainsFunc(storage.Volumes, func(v state.LocalVolume) bool { return state.SourceMatches(m.Source, v.Name) })
	}
	at := storage.Path(m.Source)
	return at != nil && at.Kind != state.PathMissing
}

// forecastImage notes where the image of a service comes from.
func (p *Planner) forecastImage(f *document.ServiceForecast, a *state.Application, r Restore, takers []TargetNode) {
	isItsImage := func(d state.BackupData) bool { return d.Image != nil && d.Image.Reference == a.Image }
	if at := slices.IndexFunc(r.Images, func(l ImageLoad) bool { return isItsImage(l.Held) }); at >= 0 {
		f.Image = document.ImageFromBackup
		fits := func(n TargetNode) bool {
			return n.Declared == nil || slices.ContainsFunc(r.Images, func(l ImageLoad) bool { return isItsImage(l.Held) && runsThere(l.Held.Image, n.Declared) })
		}
		if len(takers) > 0 && !slices.ContainsFunc(takers, fits) {
			f.Problems = append(f.Problems, "its image is for "+r.Images[at].Held.Image.Platform)
		}
		return
	}
	image := p.plan.ImageOf(a.Name)
	if slices.ContainsFunc(takers, func(n TargetNode) bool {
		return n.Declared != nil && hasImage(n.Declared, &state.BackupImage{Reference: cmp.Or(image.Pin, a.Image)}, nil, false)
	}) {
		f.Image = document.ImageOnNodes
		return
	}
	f.Image = document.ImageFromRegistry
	tag, _ := state.SplitImage(a.Image)
	wasLocal := slices.ContainsFunc(r.From.Backup.Data, isItsImage) || strings.HasPrefix(tag, "localhost/")
	needsRegistry := len(image.Questions) > 0 && !p.runsOn(a, func(*cluster.Node) bool { return true })
	mayBeOnNodes := !areAllNew(takers) && image.Pull == "" && !needsRegistry
	switch {
	case image.Gone && !wasLocal:
		f.Problems = append(f.Problems, goneWords(image))
	case mayBeOnNodes, p.cluster.Observed.Registries[cmp.Or(image.Pin, a.Image)].Has == state.Present:
	case wasLocal:
		f.Problems = append(f.Problems, "its image "+tag+" is not restored, and no registry is known to have it")
	default:
		f.Problems = append(f.Problems, "its image is not in the backup, and no registry has confirmed that it has the image")
	}
}
