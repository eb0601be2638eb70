package applications

import (
	"cmp"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// images finds the images of each service: those that its tasks run, and the one that a new task would start
// from, unless a former release serves in its place. It also finds those of containers outside the swarm. Nodes may have different images under one tag, and each is a source then.
func (f *finder) images() {
	read := map[sourceKey]*Source{}
	use := func(reference string, n *Node, image *state.LocalImage, u user) {
		key := sourceKey{kind: state.DataImage, subject: reference, variant: image.ID}
		if read[key] == nil {
			s := f.source(sourceKey{kind: state.DataImage, node: n.Name, subject: reference, variant: image.ID})
			s.ImageID, s.Bytes, s.Served = image.ID, image.Bytes, f.isServed(reference, n, image)
			if image.Incomplete && f.storedImage(image.ID) == nil {
				s.OnlyInRegistry = image.InRegistry
				s.Unreadable = "Docker lacks a layer to save it, and no registry has confirmed that it has the image, so build it again or fetch the layer, with --user NAME before a private image: " + s.FetchCommand()
			}
			read[key] = s
		}
		read[key].usedBy(u)
	}
	running := map[string]bool{}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if n.storage() == nil {
			continue
		}
		for _, c := range n.storage().Containers {
			if image := n.storage().Resolve(c.ImageID); c.IsStandalone() && image != nil {
				use(c.Image, n, image, f.maker(&c))
			} else if held := f.storedImage(c.ImageID); c.IsStandalone() && held != nil && n.storage().Resolve(held.Reference) != nil {
				// Its tag was built again. The backup takes the image over, under the ID that the container shows now.
				use(c.Image, n, &state.LocalImage{ID: c.ImageID}, f.maker(&c))
			}
			if a := f.services[c.Service]; a != nil && c.Running {
				reference := a.ImageIn(c)
				if image := imageOf(reference, c, n.storage()); image != nil {
					use(reference, n, image, serviceUser(a))
					running[a.Name] = running[a.Name] || reference == a.Image || a.IsUpdatePaused()
				}
			}
		}
	}
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for k := 0; k < len(f.Nodes) && !running[a.Name]; k++ {
			if n := &f.Nodes[k]; n.storage() != nil && n.storage().Resolve(a.Image) != nil {
				use(a.Image, n, n.storage().Resolve(a.Image), serviceUser(a))
				break
			}
		}
	}
}

// storedImage returns the image with an ID in the newest backups, or nil.
func (f *finder) storedImage(id string) *state.BackupImage {
	return lists.Find(f.Listed, func(d state.BackupData) bool { return d.Image != nil && !d.Missing && d.Image.ID == id }).Image
}

// FetchCommand returns the command that completes an image in containerd's store. docker pull skips unpacked layers.
func (s Source) FetchCommand() string {
	tag, _ := state.SplitImage(s.Subject)
	name := state.ImageRepository(tag)
	if !strings.Contains(name, "/") {
		name = "library/" + name
	}
	if registryOf(name) == "docker.io" {
		name = "docker.io/" + name
	}
	return "ctr -n moby content fetch " + name + "@" + s.ImageID
}

// imageOf returns the image that a task's container runs, nil where that was not made from the reference, as while
// it is being replaced. An engine shows an ID in place of a tag that has moved on.
func imageOf(reference string, c state.LocalContainer, storage *state.Storage) *state.LocalImage {
	if state.IsPinned(reference) {
		_, digest := state.SplitImage(reference)
		return cmp.Or(storage.Resolve(reference), storage.Resolve(digest)) // containerd's store lists no digest without a name
	}
	wanted, _ := state.SplitImage(reference)
	tag, _ := state.SplitImage(c.Image)
	if tag != wanted && !state.IsImageID(c.Image) {
		return nil
	}
	if image := storage.Resolve(c.ImageID); image != nil {
		return image
	}
	return storage.Resolve(reference)
}

// isServed reports whether a registry outside the swarm is known to have an image. A digest is the
// evidence: in the service's spec, or on an engine that records one only for what it has pulled or pushed.
// containerd's store has one for every image.
func (f *finder) isServed(reference string, n *Node, image *state.LocalImage) bool {
	tag, digest := state.SplitImage(reference)
	repository := state.ImageRepository(tag)
	wasPulled := !n.Host.Engine.ContainerdImages && slices.ContainsFunc(image.Digests, func(d string) bool { return strings.HasPrefix(d, repository+"@") })
	return (digest != "" || wasPulled) && f.isOutside(registryOf(repository))
}

// registryOf returns the host of the registry in an image's name, without its port.
func registryOf(repository string) string {
	first, _, hasPath := strings.Cut(repository, "/")
	if !hasPath || !strings.ContainsAny(first, ".:") && first != "localhost" {
		return "docker.io"
	}
	if host, _, err := net.SplitHostPort(first); err == nil {
		return host
	}
	return first
}

// hostedRegistries are services that no swarm of a user runs.
var hostedRegistries = []string{
	"docker.io", "ghcr.io", "quay.io", "gcr.io", "pkg.dev", "amazonaws.com", "public.ecr.aws", "azurecr.io",
	"mcr.microsoft.com", "registry.gitlab.com", "registry.k8s.io", "lscr.io", "docker.elastic.co", "registry.digitalocean.com",
}

// isOutside reports whether a registry survives the loss of the swarm. A name may lead anywhere, so in a
// swarm that runs a registry only the hosted ones count.
func (f *finder) isOutside(host string) bool {
	if slices.ContainsFunc(hostedRegistries, func(h string) bool { return host == h || strings.HasSuffix(host, "."+h) }) {
		return true
	}
	short, _, _ := strings.Cut(host, ".")
	isNode := slices.ContainsFunc(f.Nodes, func(n Node) bool { return host == n.Address || host == n.Hostname || short == n.Hostname })
	isLoopback := host == "localhost" || strings.HasSuffix(host, ".localhost") || net.ParseIP(host).IsLoopback()
	return !isNode && !isLoopback && !f.runsRegistry()
}

// registryPrograms are in the names of images that serve images.
var registryPrograms = []string{"registry", "distribution", "harbor", "zot", "gitea", "forgejo", "gitlab", "nexus", "artifactory", "quay"}

func (f *finder) runsRegistry() bool {
	serves := func(reference string) bool {
		name := path.Base(state.ImageRepository(reference))
		return slices.ContainsFunc(registryPrograms, func(program string) bool { return strings.Contains(name, program) })
	}
	return slices.ContainsFunc(f.Swarm.Applications, func(a state.Application) bool { return serves(a.Image) }) ||
		slices.ContainsFunc(f.Nodes, func(n Node) bool {
			return n.storage() != nil && slices.ContainsFunc(n.storage().Containers, func(c state.LocalContainer) bool { return serves(c.Image) })
		})
}
