package data

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// imageLoadStallTimeout is how long loading an image may go without progress. Docker reports nothing while it unpacks an
// image.
const imageLoadStallTimeout = time.Hour

// ImageLoad is an image from a backup, together with the nodes that load it.
type ImageLoad struct {
	Source state.BackupData
	Nodes  []*cluster.Node
	// WaitingServices lists the services that can't start until the image is loaded.
	WaitingServices []string
	OnlyIfMissing   bool // OnlyIfMissing is set if the image was not requested, and is only loaded where it is missing.
	// ReplacementLocalTag, if set, is the local tag that the image gets instead of its own. The waiting services are
	// pinned to it.
	ReplacementLocalTag string
}

// LoadsForMissingImages returns the wanted images of backup b that some target nodes lack. If replace is set, a node that has a
// different image under the same tag also counts as lacking it.
func (p *ImageChooser) LoadsForMissingImages(
	b *state.Backup, to *TargetSwarm, wanted func(id string) bool, replace bool,
) (list []ImageLoad) {
	held := p.wantedReadableImages(b, wanted)
	list = p.loadsCreatingLocalTags(to, held)
	for _, d := range held {
		load := ImageLoad{Source: d}
		reference := d.Image.Reference
		all := ServicesUsingImage(to, reference)
		users := lists.Filter(all, func(a *state.Application) bool { return p.Plan.ImageOf(a.Name).Pin == "" })
		if len(users) < len(all) { // The tag is not moved for services that are not restored.
			users = lists.Filter(users, func(a *state.Application) bool { return p.Plan.ImageOf(a.Name).Service != "" })
		}
		takers := eligibleNodesForImage(to, users)
		forContainers := p.nodesOfContainersUsingImage(b, reference)
		if len(users) == 0 { // No service will need the image on a drained node.
			takers = reachableNodes(to.ActiveNodes)
		}
		if len(takers) == 0 { // The image's services fit no node, but later backups need the image.
			takers = lists.Filter(eligibleNodesForImage(to, nil), func(n *cluster.Node) bool {
				return n == p.Cluster.Membership.Successor(d.Node, d.NodeID)
			})
		}
		if len(users) == 0 && len(all)+len(forContainers) > 0 {
			takers = nil
		}
		takers = lists.AppendIfAbsent(takers, forContainers...)
		lacks := func(n *cluster.Node) bool {
			return !hasImageUnderAllReferences(n, p.imageVariantForNode(n, held, reference).Image, users, replace)
		}
		if !slices.ContainsFunc(takers, lacks) {
			continue
		}
		for _, a := range users {
			if !p.allTasksOnUnchangedMatchingHosts(a, func(n *cluster.Node) bool { return !lacks(n) }) && !a.IsJob() {
				load.WaitingServices = append(load.WaitingServices, a.Name)
			}
		}
		// A service that names its image by digest is switched to a local tag, which every node then needs. A service
		// that is running is left unchanged.
		isPinned := state.IsImmutableImageReference(reference)
		nothingWaits := len(users) > 0 && len(load.WaitingServices)+len(forContainers) == 0
		if isPinned && nothingWaits && !slices.ContainsFunc(users, (*state.Application).IsJob) {
			continue
		}
		for _, n := range takers {
			if (isPinned || lacks(n)) && p.imageVariantForNode(n, held, reference).Name == d.Name {
				load.Nodes = append(load.Nodes, n)
			}
		}
		if len(load.Nodes) > 0 {
			list = append(list, load)
		}
	}
	return list
}

// wantedReadableImages returns the wanted images that backup b stores and that this machine can read.
func (p *ImageChooser) wantedReadableImages(b *state.Backup, wanted func(id string) bool) []state.BackupData {
	return lists.Filter(b.Data, func(d state.BackupData) bool {
		isStored := d.Image != nil && !d.Missing
		return isStored && wanted(d.ID()) && !p.places.resticObstacle(b, d, nil).Exists()
	})
}

// ServicesUsingImage returns the target's services that use the image reference, or the local tag that an earlier restore
// gave them in its place.
func ServicesUsingImage(to *TargetSwarm, reference string) (list []*state.Application) {
	for i := range to.Services {
		a := &to.Services[i]
		if a.Image == reference || state.IsImmutableImageReference(reference) && a.Image == state.TagForRestoredImage(reference) {
			list = append(list, a)
		}
	}
	return list
}

// eligibleNodesForImage returns the reachable nodes on which any of users may start, now or once the node is active. If
// users is empty, it returns all reachable nodes.
func eligibleNodesForImage(to *TargetSwarm, users []*state.Application) []*cluster.Node {
	return reachableNodes(lists.Filter(slices.Concat(to.ActiveNodes, to.InactiveNodes), func(n TargetNode) bool {
		return len(users) == 0 ||
			slices.ContainsFunc(users, func(a *state.Application) bool { return len(to.unsatisfiedConstraints(a, n)) == 0 })
	}))
}

func reachableNodes(nodes []TargetNode) (list []*cluster.Node) {
	for _, n := range nodes {
		if n.Declared != nil && n.Declared.Doubt == nil && n.Declared.Host.Looked == state.Present {
			list = append(list, n.Declared)
		}
	}
	return list
}

// hasImageUnderAllReferences reports whether node n has an image under the reference that each of users names, or under
// image.Reference if users is empty. If exactly is set, that image must also have the ID of image.
func hasImageUnderAllReferences(n *cluster.Node, image *state.BackupImage, users []*state.Application, exactly bool) bool {
	finds := func(reference string) bool {
		if n.Host.Storage == nil {
			return false
		}
		has := n.Host.Storage.Resolve(reference)
		if has == nil {
			return false
		}
		return !exactly || state.IsImmutableImageReference(image.Reference) || has.ID == image.ID
	}
	if len(users) == 0 {
		return finds(image.Reference)
	}
	return !slices.ContainsFunc(users, func(a *state.Application) bool { return !finds(a.Image) })
}

// allTasksOnUnchangedMatchingHosts reports whether service a ran, and each of its tasks is on a host that still has the
// same node ID and satisfies fit.
func (p *ImageChooser) allTasksOnUnchangedMatchingHosts(a *state.Application, fit func(*cluster.Node) bool) bool {
	return a.Ran() && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		return !slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
			return n.Host.IsNode(t.NodeID) && fit(n)
		})
	})
}

// imageVariantForNode chooses the image that node n gets among the images in held with the given reference. It prefers
// the image that the node had, then one for the node's architecture, then the first.
func (p *ImageChooser) imageVariantForNode(n *cluster.Node, held []state.BackupData, reference string) state.BackupData {
	variants := slices.DeleteFunc(slices.Clone(held), func(d state.BackupData) bool {
		return d.Image.Reference != reference
	})
	for _, is := range []func(state.BackupData) bool{
		func(d state.BackupData) bool {
			return mayMatchNodePlatform(d.Image, n) && p.Cluster.Membership.Successor(d.Node, d.NodeID) == n
		},
		func(d state.BackupData) bool { return mayMatchNodePlatform(d.Image, n) },
	} {
		if at := slices.IndexFunc(variants, is); at >= 0 {
			return variants[at]
		}
	}
	return variants[0]
}

// mayMatchNodePlatform reports whether image was built for the platform of node n. It also returns true if either
// platform is unknown.
func mayMatchNodePlatform(image *state.BackupImage, n *cluster.Node) bool {
	return image.Platform == "" || n.Host.System == "" || strings.HasPrefix(image.Platform+"/", n.Host.System+"/")
}

// AddLoadImageStep adds the step that loads an image from the backup on the nodes of load.
func (p *Planner) AddLoadImageStep(r Restore, load ImageLoad) {
	b, image := r.From.Backup, load.Source.Image
	r.ReplacesExistingData = r.ReplacesExistingData && !load.OnlyIfMissing
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.Name == load.Source.Object })
	work := document.DataRestore{
		ID:      r.ID,
		Backup:  backupActuallyStoringSource(b, load.Source).ID,
		Kind:    state.DataImage,
		Name:    load.Source.Name,
		Bytes:   load.Source.Bytes,
		Replace: r.ReplacesExistingData,
		Gone:    true,
		Tag:     load.ReplacementLocalTag,
	}
	if at >= 0 {
		work.ObjectSHA256 = b.Stored[at].SHA256
	}
	if r.Purpose == PurposeRecovery {
		work.Services = load.WaitingServices
	}
	moved := ""
	if load.ReplacementLocalTag != "" {
		moved = ", as " + load.ReplacementLocalTag
	}
	alreadyHasImage := func(n *cluster.Node) bool { return hasImageUnderAllReferences(n, image, nil, false) }
	if r.ReplacesExistingData && slices.ContainsFunc(load.Nodes, alreadyHasImage) {
		moved = ". The image that has this tag now is kept under a new tag"
		if r.Purpose != PurposeRollback {
			moved += ". Tasks that run on it are not restarted"
		}
	}
	var names, foreign []string
	for _, n := range load.Nodes {
		if names = append(names, n.Declared.Name); !mayMatchNodePlatform(image, n) {
			foreign = append(foreign, fmt.Sprintf("%s is %s", n.Declared.Name, n.Host.System))
		}
	}
	id := p.AddRestoreStep(load.Nodes[0], document.LoadImage, document.Safe, imageLoadStallTimeout, work,
		"Loads the image %s (%s) from backup %s on %s%s",
		state.UnescapeSourceNameWithoutNode(load.Source.Name), words.DecimalSize(load.Source.Bytes),
		work.Backup, words.Some(names), moved)
	p.Plan.Steps[id-1].Repository, p.Plan.Steps[id-1].With = p.Places.LendingBackupByID(r.From, load.Source.Earlier).Repository,
		slices.Clip(names[1:])
	p.Plan.Steps[id-1].Origin = &document.Origin{
		Application: load.Source.Application,
		TakenAt:     backupActuallyStoringSource(b, load.Source).FirstRead(),
	}
	if r.Purpose == PurposeRollback && load.ReplacesTaggedImage() {
		p.Plan.Steps[id-1].Risk = document.Destructive
		p.AddHazard(diag.ImageReplaced, id, "", "The tag %s is moved back to the image from %s ago", image.Reference,
			words.Span(p.In.Now.Sub(b.FirstRead())))
	}
	if len(foreign) > 0 {
		p.AddHazard(diag.OtherArchitecture, 0, "", "The image %s is built for %s, but %s",
			state.UnescapeSourceNameWithoutNode(load.Source.Name), image.Platform, words.Some(foreign))
	}
}

// Every new task pulls its tag again, so a registry's tag wins over any image on the node. A service keeps its tag if
// that tag still refers to the image that ran, or if no registry has it. Otherwise the service is pinned to the image.

// ImageSelector returns the name by which -only and -exclude select the image with the given reference.
func ImageSelector(reference string) string {
	return state.DataImage + "." + state.DiscoveredSourceName(reference, "")
}

// serviceImageChooser holds the state for deciding how one restored service gets its image.
type serviceImageChooser struct {
	*ImageChooser
	document.ServiceImage
	expectedNodes []*cluster.Node // the nodes on which the service is expected to run
	// taskImagesAtBackup lists the images that the service's tasks ran at the time of the backup.
	taskImagesAtBackup []state.TaskImage
	// taskImagesStoredInBackup lists those of taskImagesAtBackup that the backup stores.
	taskImagesStoredInBackup []state.BackupData
	// backupHasOtherImageWithTag is set if a node would get a different image with the same tag from the backup.
	backupHasOtherImageWithTag bool
}

// PlanServiceImages decides how the named services get the images that they ran, and records that in the plan. It must be
// called before LoadsForMissingImages and AddAdaptServicesStep. The services in required are working now, and must not
// be stopped if their image is unavailable.
func (p *ImageChooser) PlanServiceImages(from *lineage.Candidate, to *TargetSwarm, services, required []string) {
	for i := range to.Services {
		a := &to.Services[i]
		if !slices.Contains(services, a.Name) || a.Image == "" || p.Plan.ImageOf(a.Name).Service != "" {
			continue
		}
		c := serviceImageChooser{
			ImageChooser:  p,
			expectedNodes: p.nodesExpectedToRunService(a, to),
			ServiceImage: document.ServiceImage{
				Service:    a.Name,
				Reference:  a.Image,
				Repository: from.Repository,
				Backup:     from.Backup.ID,
			},
		}
		if len(c.expectedNodes) == 0 {
			continue
		}
		c.Nodes = lists.Map(c.expectedNodes, func(n *cluster.Node) string { return n.Declared.Name })
		if !state.AnyPatternMatchesID(p.In.Exclude, ImageSelector(a.Image)) {
			c.readFromBackup(from.Backup)
		}
		if len(c.taskImagesStoredInBackup) > 0 {
			c.planImageFromBackup()
		} else {
			c.planImageFromRegistry()
		}
		c.Required = c.Pull != "" && slices.Contains(required, a.Name)
		if c.Pull != "" || len(c.IDs)+len(c.Questions) > 0 {
			p.Plan.Images = append(p.Plan.Images, c.ServiceImage)
		}
	}
}

// nodesExpectedToRunService returns the reachable nodes that may run service a. If the service is running on some of them, it
// returns only those.
func (p *ImageChooser) nodesExpectedToRunService(a *state.Application, to *TargetSwarm) []*cluster.Node {
	takers := reachableNodes(to.EligibleNodes(a))
	if len(takers) == 0 {
		takers = reachableNodes(to.eligibleInactiveNodes(a))
	}
	runsService := func(n *cluster.Node) bool { return len(runningImageIDs(n, a.Name)) > 0 }
	if current := lists.Filter(takers, runsService); len(current) > 0 {
		return current
	}
	return takers
}

// runningImageIDs returns the IDs of the images that the service's tasks are running on node n.
func runningImageIDs(n *cluster.Node, service string) []string {
	if n.Host.Storage == nil {
		return nil
	}
	return n.Host.Storage.RunningImages(service)
}

// readFromBackup sets the fields of c that come from backup b: which images the service ran, and which of them b stores.
func (c *serviceImageChooser) readFromBackup(b *state.Backup) {
	c.taskImagesAtBackup = lists.Filter(b.TaskImages, func(t state.TaskImage) bool {
		return t.Service == c.Service && t.Reference == c.Reference
	})
	all := c.wantedReadableImages(b, func(id string) bool { return !state.AnyPatternMatchesID(c.In.Exclude, id) })
	for _, d := range all {
		didRun := len(c.taskImagesAtBackup) == 0 ||
			slices.ContainsFunc(c.taskImagesAtBackup, func(t state.TaskImage) bool { return t.ID == d.Image.ID })
		if d.Image.Reference == c.Reference && didRun {
			c.taskImagesStoredInBackup, c.IDs = append(c.taskImagesStoredInBackup, d), lists.AppendIfAbsent(c.IDs, d.Image.ID)
		}
	}
	for _, t := range c.taskImagesAtBackup {
		c.IDs = lists.AppendIfAbsent(c.IDs, t.ID, t.Digest)
	}
	c.backupHasOtherImageWithTag = len(c.taskImagesStoredInBackup) > 0 &&
		slices.ContainsFunc(c.expectedNodes, func(n *cluster.Node) bool {
			return c.differsFromAllTaskImages(c.imageVariantForNode(n, all, c.Reference).Image.ID)
		})
}

// getOrRequestRegistryAnswer returns the registry's observed answer for an image reference. It also adds the reference to
// c.Questions, so that the next observation looks it up.
func (c *serviceImageChooser) getOrRequestRegistryAnswer(reference string) state.RegistryAnswer {
	if state.IsUnpullableImageReference(reference) {
		return state.RegistryAnswer{Has: state.Absent}
	}
	c.Questions = lists.AppendIfAbsent(c.Questions, reference)
	return c.Cluster.Observed.Registries[reference]
}

// differsFromAllTaskImages reports whether an image ID or digest differs from all that the service ran.
func (c *serviceImageChooser) differsFromAllTaskImages(id string) bool {
	return !slices.Contains(c.IDs, id)
}

// planImageFromBackup handles a service whose image is stored in the backup. It pins the service to a local tag if the
// original tag could resolve to a different image.
func (c *serviceImageChooser) planImageFromBackup() {
	if state.IsImmutableImageReference(c.Reference) {
		c.IDs = nil
		return
	}
	image := c.taskImagesStoredInBackup[0].Image
	tag := c.getOrRequestRegistryAnswer(c.Reference)
	c.Store = image.Store
	// A running service may have newer registry credentials than the backup, and so resolve a tag that the plan could
	// not.
	mayHaveMoved := tag.Has == state.Unknown && c.IsRollback() && len(c.taskImagesAtBackup) > 0
	isTagTaken := slices.ContainsFunc(c.expectedNodes, func(n *cluster.Node) bool {
		return hasImageUnderAllReferences(n, image, nil, false) && !hasImageUnderAllReferences(n, image, nil, true)
	})
	movesTag := c.Plan.Move != nil || c.In.Restore != "" && c.FlagsSelectPart(c.taskImagesStoredInBackup[0].ID())
	switch {
	case tag.Has == state.Present && c.differsFromAllTaskImages(tag.Digest),
		tag.Has != state.Present && c.backupHasOtherImageWithTag,
		mayHaveMoved && state.HasRegistryHost(c.Reference):
		c.Pin = state.TagForRestoredImage(c.Reference + "@" + image.ID)
	case tag.Has != state.Present && isTagTaken && !movesTag:
		c.IDs = nil
	}
}

// planImageFromRegistry handles a service whose image is not stored in the backup. It pins the service to the image's
// digest if necessary, and records whether the image must be pulled or is available nowhere.
func (c *serviceImageChooser) planImageFromRegistry() {
	wanted, isConfirmed := c.Reference, false
	if len(c.taskImagesAtBackup) > 0 {
		ran := c.taskImagesAtBackup[0]
		tag := c.getOrRequestRegistryAnswer(c.Reference)
		isConfirmed = tag.Has == state.Present && !c.differsFromAllTaskImages(tag.Digest)
		runsOther := slices.ContainsFunc(c.expectedNodes, func(n *cluster.Node) bool {
			return slices.ContainsFunc(runningImageIDs(n, c.Service), c.differsFromAllTaskImages)
		})
		// containerd's image store has a digest for every image, even a locally built one.
		mayBeBuilt := ran.Digest == ran.ID
		isOnNodes := c.countNodesWithImage(c.Reference, ran.ID) == len(c.expectedNodes)
		acceptsTag := isOnNodes || !c.IsRollback() // In a rollback, a different image under the tag is the bad release.
		switch digest := c.Reference + "@" + ran.Digest; {
		case isConfirmed && !runsOther:
			wanted = digest
		case tag.Has != state.Present && !runsOther && isOnNodes:
		case tag.Has != state.Present && mayBeBuilt && acceptsTag:
			c.IDs = nil
		default:
			wanted, c.Pin = digest, digest
		}
	}
	isObserved := !slices.ContainsFunc(c.expectedNodes, func(n *cluster.Node) bool { return n.Host.Storage == nil && !n.Fresh() })
	if holders := c.countNodesWithImage(wanted, ""); isObserved && holders < len(c.expectedNodes) {
		c.Pull = wanted
		c.Gone = holders == 0 && !isConfirmed && c.getOrRequestRegistryAnswer(wanted).Has == state.Absent
	} else if holders == 0 && !isConfirmed && state.IsImmutableImageReference(wanted) {
		c.getOrRequestRegistryAnswer(wanted) // The forecast uses the answer.
	}
}

// countNodesWithImage counts the expected nodes on which reference resolves to the image with the given ID, or to any
// image if id is "".
func (c *serviceImageChooser) countNodesWithImage(reference, id string) int {
	return lists.Count(c.expectedNodes, func(n *cluster.Node) bool {
		return hasImageUnderAllReferences(n, &state.BackupImage{Reference: reference, ID: id}, nil, id != "")
	})
}

// loadsCreatingLocalTags returns the image loads that create the local tags to which services are pinned. They replace
// no existing image.
func (p *ImageChooser) loadsCreatingLocalTags(to *TargetSwarm, held []state.BackupData) (list []ImageLoad) {
	pinned := lists.Filter(p.Plan.Images, func(image document.ServiceImage) bool {
		return state.IsUnpullableImageReference(image.Pin) && state.FindApplication(to.Services, image.Service) != nil
	})
	for _, group := range words.GroupBy(pinned, func(image document.ServiceImage) string { return image.Pin }) {
		image, names := group[0], lists.Map(group, func(image document.ServiceImage) string { return image.Service })
		takers := eligibleNodesForImage(to, lists.Map(names, func(name string) *state.Application {
			return state.FindApplication(to.Services, name)
		}))
		takers = lists.Filter(takers, func(n *cluster.Node) bool {
			return !hasImageUnderAllReferences(n, &state.BackupImage{Reference: image.Pin}, nil, false)
		})
		variants := lists.Filter(held, func(d state.BackupData) bool {
			return d.Image.Reference == image.Reference && slices.Contains(image.IDs, d.Image.ID)
		})
		for _, d := range variants {
			getsVariant := func(n *cluster.Node) bool {
				return p.imageVariantForNode(n, variants, image.Reference).Name == d.Name
			}
			if nodes := lists.Filter(takers, getsVariant); len(nodes) > 0 {
				list = append(list, ImageLoad{
					Source: d, Nodes: nodes, WaitingServices: names, OnlyIfMissing: true, ReplacementLocalTag: image.Pin,
				})
			}
		}
	}
	return list
}

func pinnedImageHazard(image document.ServiceImage) document.Hazard {
	return document.Hazard{
		Code: diag.ServiceAdapted,
		Text: fmt.Sprintf("Service %s gets the image %s, because its tag may now point to a different image than the "+
			"one it ran.", image.Service, image.Pin),
		Remedy: "The next deployment gives the service the image that " + image.Reference + " points to at that time.",
	}
}

func describeUnavailableImage(image document.ServiceImage) string {
	return "its image " + image.Pull + " is not in the backup, on its nodes or in a registry"
}

// RefuseUnavailableImages returns a refusal if the plan would stop a working service whose image is available nowhere,
// and otherwise nil. For other services without an image, it adds a hazard.
func (p *ImageChooser) RefuseUnavailableImages(goal cluster.Goal) *cluster.Unmet {
	var reasons, parts []string
	for _, image := range p.Plan.Images {
		text := "Service " + image.Service + " could not start: " + describeUnavailableImage(image) + "."
		switch {
		case image.Gone && image.Required && image.Pin != "":
			reasons, parts = append(reasons, text), append(parts, ImageSelector(image.Reference))
		case image.Gone && image.Required:
			reasons, parts = append(reasons, text), append(parts, "service."+image.Service)
		case image.Gone:
			p.AddHazard(diag.ServiceWontRun, 0, "", "%s", text)
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	remedy := diag.Remedy(diag.ImageGone)
	if p.Plan.Move == nil {
		remedy = "Push the image to its registry again, or name another backup. " +
			"To run the current image with the restored data, add " + cmdline.Exclude(parts...)
	}
	return &cluster.Unmet{Code: diag.ImageGone, About: goal, Reason: strings.Join(reasons, " "), Remedy: remedy}
}

// warnOfUnavailableContainerImage adds a hazard if the image of container c is neither in backup b nor in a registry.
func (p *ImageChooser) warnOfUnavailableContainerImage(b *state.Backup, c Container, work document.ContainerWork) {
	isStored := slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		return d.Image != nil && !d.Missing && d.Image.Reference == c.BackupRecord.Image
	})
	if !isStored && p.Cluster.Observed.Registries[work.ImageKey()].Has == state.Absent {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.ServiceWontRun,
			Text: fmt.Sprintf("Container %s can't be recreated: the image that it ran (%s) is not in the backup, "+
				"on %s or in a registry.", c.BackupRecord.Name, c.BackupRecord.Image, c.Node.Declared.Name),
			Remedy: "Load that image on the node, or name another backup. To restore the rest, add " +
				cmdline.Exclude(work.Source),
		})
	}
}
