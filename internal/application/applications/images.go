package applications

import (
	"cmp"
	"net"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// addImages adds a source for each image that a service or standalone container uses. For a service, these are the
// images of its running tasks, and the image that a new task would start from, unless a paused update leaves an earlier
// version running. If nodes have different images under one tag, each image is a separate source.
func (f *sourceFinder) addImages() {
	read := map[sourceKey]*Source{}
	use := func(reference string, n *Node, image *state.LocalImage, u workloadUsingSource) {
		key := sourceKey{kind: state.DataImage, subject: reference, variant: image.ID}
		if read[key] == nil {
			s := f.ensureSource(sourceKey{kind: state.DataImage, node: n.Name, subject: reference, variant: image.ID})
			s.ImageID = image.ID
			s.Bytes = image.Bytes
			s.DigestReference = digestReference(reference, image)
			s.IsInExternalRegistry = f.isInExternalRegistry(reference, n, image)
			if image.Incomplete && f.backedUpImage(image.ID) == nil {
				s.OnlyInRegistry = image.InRegistry
				s.UnreadableReason = "Docker lacks a layer to save it, and no registry has confirmed that it has the image, " +
					"so build it again or fetch the layer, with --user NAME before a private image: " +
					s.ContainerdFetchLayersCommand()
			}
			read[key] = s
		}
		read[key].addUser(u)
	}
	running := map[string]bool{}
	for i := range f.Nodes {
		n := &f.Nodes[i]
		if n.observedStorage() == nil {
			continue
		}
		for _, c := range n.observedStorage().Containers {
			if c.IsStandalone() {
				if image := n.observedStorage().Resolve(c.ImageID); image != nil {
					use(c.Image, n, image, f.userForRecreation(&c))
				} else if held := f.backedUpImage(c.ImageID); held != nil && n.observedStorage().Resolve(held.Reference) != nil {
					// The tag was rebuilt. The new backup reuses the stored image, under the ID that the container
					// shows.
					use(c.Image, n, &state.LocalImage{ID: c.ImageID}, f.userForRecreation(&c))
				}
			}
			if a := f.services[c.Service]; a != nil && c.Running {
				reference := a.ImageIn(c)
				if image := imageOfTaskContainer(reference, c, n.observedStorage()); image != nil {
					use(reference, n, image, userForService(a))
					if reference == a.Image || a.IsUpdatePaused() {
						running[a.Name] = true
					}
				}
			}
		}
	}
	for i := range f.Swarm.Applications {
		a := &f.Swarm.Applications[i]
		for k := 0; k < len(f.Nodes) && !running[a.Name]; k++ {
			if n := &f.Nodes[k]; n.observedStorage() != nil && n.observedStorage().Resolve(a.Image) != nil {
				use(a.Image, n, n.observedStorage().Resolve(a.Image), userForService(a))
				break
			}
		}
	}
}

// backedUpImage returns the image with the given ID that the newest backups contain, or nil if they have none.
func (f *sourceFinder) backedUpImage(id string) *state.BackupImage {
	return lists.Find(f.PreviouslyDiscoveredSources, func(d state.BackupData) bool {
		return d.Image != nil && !d.Missing && d.Image.ID == id
	}).Image
}

// ContainerdFetchLayersCommand returns the ctr command that downloads the missing layers of an image into containerd's
// store. `docker pull` can't do that, because it skips layers that are already unpacked.
func (s Source) ContainerdFetchLayersCommand() string {
	return "ctr -n moby content fetch " + state.QualifiedImageRepository(s.VolumePathOrImageReference) + "@" + s.ImageID
}

// imageOfTaskContainer returns the image that a task's container runs. It returns nil if the container was not created
// from reference, as happens during an update. Docker shows an image ID in place of a tag that now points to another
// image.
func imageOfTaskContainer(reference string, c state.LocalContainer, storage *state.Storage) *state.LocalImage {
	if state.IsImmutableImageReference(reference) {
		_, digest := state.SplitImage(reference)
		// containerd's store does not list the digest of an image without a name, so the digest is also tried as an ID.
		return cmp.Or(storage.Resolve(reference), storage.Resolve(digest))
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

// digestReference returns the name and digest under which a registry would serve an image, or "" if none is known. A tag
// does not do, because it may have moved to another image.
func digestReference(reference string, image *state.LocalImage) string {
	if state.IsUnpullableImageReference(reference) {
		return ""
	}
	tag, digest := state.SplitImage(reference)
	if digest != "" {
		return reference
	}
	prefix := state.ImageRepository(tag) + "@"
	return lists.Find(image.Digests, func(d string) bool { return strings.HasPrefix(d, prefix) })
}

// ImagesLeftToRegistries returns the images that an applications block leaves out only because of its attribute images.
// An exclude pattern or a label is the user's statement that an image is provided in another way.
func (inv *Inventory) ImagesLeftToRegistries(a *schema.Applications) []Source {
	withAll := *a
	withAll.Images = schema.ImagesAll
	return lists.Filter(inv.Sources, func(s Source) bool {
		return s.Kind == state.DataImage && inv.IsExcluded(s, a) && !inv.IsExcluded(s, &withAll)
	})
}

// isInExternalRegistry reports whether an image came from a registry outside the swarm. The evidence is a
// digest, either in the service's spec or in Docker's classic image store, which records digests only for pulled or
// pushed images. containerd's store is no evidence, because it has a digest for every image.
func (f *sourceFinder) isInExternalRegistry(reference string, n *Node, image *state.LocalImage) bool {
	tag, digest := state.SplitImage(reference)
	repository := state.ImageRepository(tag)
	isRepositoryDigest := func(d string) bool { return strings.HasPrefix(d, repository+"@") }
	wasPulled := !n.Host.Engine.ContainerdImages && slices.ContainsFunc(image.Digests, isRepositoryDigest)
	return (digest != "" || wasPulled) && f.isExternalRegistry(registryHost(repository))
}

// registryHost returns the registry host in an image's name, without its port. The default is "docker.io".
func registryHost(repository string) string {
	registry := state.ImageRegistry(repository)
	if host, _, err := net.SplitHostPort(registry); err == nil {
		return host
	}
	return registry
}

// publicRegistryDomains are the domains of public registry services, which can't be running in a user's swarm.
var publicRegistryDomains = []string{
	"docker.io", "ghcr.io", "quay.io", "gcr.io", "pkg.dev", "amazonaws.com", "public.ecr.aws", "azurecr.io",
	"mcr.microsoft.com", "registry.gitlab.com", "registry.k8s.io", "lscr.io", "docker.elastic.co",
	"registry.digitalocean.com",
}

// isExternalRegistry reports whether a registry would survive the loss of the swarm. Any host name might resolve to the
// swarm itself, so if the swarm runs a registry, only the public registry services count.
func (f *sourceFinder) isExternalRegistry(host string) bool {
	isInDomain := func(domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }
	if slices.ContainsFunc(publicRegistryDomains, isInDomain) {
		return true
	}
	short, _, _ := strings.Cut(host, ".")
	isNode := slices.ContainsFunc(f.Nodes, func(n Node) bool {
		return host == n.Address || host == n.Hostname || short == n.Hostname
	})
	isLoopback := host == "localhost" || strings.HasSuffix(host, ".localhost") || net.ParseIP(host).IsLoopback()
	return !isNode && !isLoopback && !f.swarmRunsRegistry()
}

// registryImageKeywords are words whose presence in an image's name suggests that the image runs a container registry.
var registryImageKeywords = []string{
	"registry", "distribution", "harbor", "zot", "gitea", "forgejo", "gitlab", "nexus", "artifactory", "quay",
}

func (f *sourceFinder) swarmRunsRegistry() bool {
	serves := func(reference string) bool {
		name := path.Base(state.ImageRepository(reference))
		return slices.ContainsFunc(registryImageKeywords, func(program string) bool {
			return strings.Contains(name, program)
		})
	}
	if slices.ContainsFunc(f.Swarm.Applications, func(a state.Application) bool { return serves(a.Image) }) {
		return true
	}
	isRegistryContainer := func(c state.LocalContainer) bool { return serves(c.Image) }
	return slices.ContainsFunc(f.Nodes, func(n Node) bool {
		return n.observedStorage() != nil && slices.ContainsFunc(n.observedStorage().Containers, isRegistryContainer)
	})
}
