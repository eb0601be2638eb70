package data

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// loadTimeout is how long nothing of an image may move. An engine unpacks it in silence.
const loadTimeout = time.Hour

// ImageLoad is an image of a backup with the nodes that get it.
type ImageLoad struct {
	Held  state.BackupData
	Nodes []*cluster.Node
	// Waiting are the services that can't start before it is there.
	Waiting []string
	Fills   bool   // it was not named, and replaces nothing
	Tag     string // the pin of the waiting services, which it gets in place of its own tag
}

// ImageLoads returns the wanted images of a backup that nodes lack. replace also counts a node that has
// another image under the tag.
func (p *Planner) ImageLoads(b *state.Backup, to *Target, wanted func(id string) bool, replace bool) (list []ImageLoad) {
	held := p.storedImages(b, wanted)
	list = p.pinLoads(to, held)
	for _, d := range held {
		load, reference := ImageLoad{Held: d}, d.Image.Reference
		all := UsersOfImage(to, reference)
		users := lists.Filter(all, func(a *state.Application) bool { return p.plan.ImageOf(a.Name).Pin == "" })
		if len(users) < len(all) { // the tag does not move for services that are not restored
			users = lists.Filter(users, func(a *state.Application) bool { return p.plan.ImageOf(a.Name).Service != "" })
		}
		takers, forContainers := imageTakers(to, users), p.containerNodes(b, reference)
		if len(users) == 0 && len(all)+len(forContainers) > 0 {
			takers = nil
		}
		takers = lists.AppendNew(takers, forContainers...)
		lacks := func(n *cluster.Node) bool {
			return !hasImage(n, p.variantFor(n, held, reference).Image, users, replace)
		}
		if !slices.ContainsFunc(takers, lacks) {
			continue
		}
		for _, a := range users {
			if !p.runsOn(a, func(n *cluster.Node) bool { return !lacks(n) }) && !a.IsJob() {
				load.Waiting = append(load.Waiting, a.Name)
			}
		}
		// A pinned service is changed to a local tag, which every node needs then. One that runs stays as it is.
		isPinned := state.IsPinned(reference)
		if isPinned && len(users) > 0 && len(load.Waiting)+len(forContainers) == 0 && !slices.ContainsFunc(users, (*state.Application).IsJob) {
			continue
		}
		for _, n := range takers {
			if (isPinned || lacks(n)) && p.variantFor(n, held, reference).Name == d.Name {
				load.Nodes = append(load.Nodes, n)
			}
		}
		if len(load.Nodes) > 0 {
			list = append(list, load)
		}
	}
	return list
}

// storedImages returns the wanted images that can be read from a backup.
func (p *Planner) storedImages(b *state.Backup, wanted func(id string) bool) []state.BackupData {
	return lists.Filter(b.Data, func(d state.BackupData) bool {
		isStored := d.Image != nil && !d.Missing
		return isStored && wanted(d.ID()) && !p.resticLack(b, d, nil).Exists()
	})
}

// UsersOfImage returns the services that have a reference, or the tag that a restore gave them for it.
func UsersOfImage(to *Target, reference string) (list []*state.Application) {
	for i := range to.Services {
		if a := &to.Services[i]; a.Image == reference || state.IsPinned(reference) && a.Image == state.LocalTag(reference) {
			list = append(list, a)
		}
	}
	return list
}

// imageTakers returns the nodes in reach on which one of the services may start; all where none is known.
func imageTakers(to *Target, users []*state.Application) (list []*cluster.Node) {
	takes := map[string]bool{}
	for _, a := range users {
		for _, n := range to.Takers(a) {
			takes[n.ID] = true
		}
	}
	for _, n := range to.Nodes {
		isInReach := n.Declared != nil && n.Declared.Doubt == nil && n.Declared.Host.Looked == state.Present
		if isInReach && (len(users) == 0 || takes[n.ID]) {
			list = append(list, n.Declared)
		}
	}
	return list
}

// hasImage reports whether the services would find an image on a node. exactly asks for that very image.
func hasImage(n *cluster.Node, image *state.BackupImage, users []*state.Application, exactly bool) bool {
	finds := func(reference string) bool {
		if n.Host.Storage == nil {
			return false
		}
		has := n.Host.Storage.Resolve(reference)
		return has != nil && (!exactly || state.IsPinned(image.Reference) || has.ID == image.ID)
	}
	if len(users) == 0 {
		return finds(image.Reference)
	}
	return !slices.ContainsFunc(users, func(a *state.Application) bool { return !finds(a.Image) })
}

// runsOn reports whether a service has tasks, and all of them are on hosts that still have their IDs and are fit.
func (p *Planner) runsOn(a *state.Application, fit func(*cluster.Node) bool) bool {
	return a.Ran() && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		return !slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.IsNode(t.NodeID) && fit(n) })
	})
}

// variantFor returns the image that a node gets of those with one reference: the one that it had, else one of
// its architecture, else the first.
func (p *Planner) variantFor(n *cluster.Node, held []state.BackupData, reference string) state.BackupData {
	variants := slices.DeleteFunc(slices.Clone(held), func(d state.BackupData) bool { return d.Image.Reference != reference })
	for _, is := range []func(state.BackupData) bool{
		func(d state.BackupData) bool {
			return runsThere(d.Image, n) && p.cluster.Successor(d.Node, d.NodeID) == n
		},
		func(d state.BackupData) bool { return runsThere(d.Image, n) },
	} {
		if at := slices.IndexFunc(variants, is); at >= 0 {
			return variants[at]
		}
	}
	return variants[0]
}

// runsThere reports whether an image is for a host's architecture, or either is not known.
func runsThere(image *state.BackupImage, n *cluster.Node) bool {
	return image.Platform == "" || n.Host.System == "" || strings.HasPrefix(image.Platform+"/", n.Host.System+"/")
}

func (p *Planner) LoadImageStep(r Restore, load ImageLoad) {
	b, image := r.From.Backup, load.Held.Image
	r.Replace = r.Replace && !load.Fills
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == load.Held.Object })
	work := document.DataRestore{ID: r.ID, Backup: holderOf(b, load.Held).ID, Kind: state.DataImage, Name: load.Held.Name, Bytes: load.Held.Bytes, Replace: r.Replace, Gone: true, Tag: load.Tag}
	if at >= 0 {
		work.ObjectSHA256 = b.Stored[at].SHA256
	}
	if r.Purpose == Recovery {
		work.Services = load.Waiting
	}
	moved := ""
	if load.Tag != "" {
		moved = ", as " + load.Tag
	}
	if r.Replace && slices.ContainsFunc(load.Nodes, func(n *cluster.Node) bool { return hasImage(n, image, nil, false) }) {
		moved = ". Another image that has the tag now stays, under a new tag"
		if r.Purpose != Rollback {
			moved += ". Tasks that run on it are not restarted"
		}
	}
	var names, foreign []string
	for _, n := range load.Nodes {
		if names = append(names, n.Declared.Name); !runsThere(image, n) {
			foreign = append(foreign, fmt.Sprintf("%s is %s", n.Declared.Name, n.Host.System))
		}
	}
	id := p.Step(load.Nodes[0], document.LoadImage, document.Safe, loadTimeout, work, "Loads the image %s (%s) from backup %s on %s%s",
		state.SourceSubject(load.Held.Name), words.DecimalSize(load.Held.Bytes), work.Backup, words.Some(names), moved)
	p.plan.Steps[id-1].Repository, p.plan.Steps[id-1].With = p.Holder(r.From, load.Held.Earlier).Repository, slices.Clip(names[1:])
	p.plan.Steps[id-1].Origin = &document.Origin{Application: load.Held.Application, TakenAt: holderOf(b, load.Held).FirstRead()}
	if r.Purpose == Rollback && load.MovesTag() {
		p.plan.Steps[id-1].Risk = document.Destructive
		p.hazard(diag.ImageReplaced, id, "", "The tag %s goes back to the image of %s ago", image.Reference, words.Span(p.in.Now.Sub(b.FirstRead())))
	}
	if len(foreign) > 0 {
		p.hazard(diag.OtherArchitecture, 0, "", "The image %s is for %s, but %s", state.SourceSubject(load.Held.Name), image.Platform, words.Some(foreign))
	}
}
