package state

import (
	"regexp"
	"strings"
	"sync"

	dockerref "github.com/distribution/reference"
)

// These constants name Docker's two image stores, and are the values of BackupImage.Store.
const (
	ImageStoreClassic    = "classic"
	ImageStoreContainerd = "containerd"
)

// BackupImage describes an image that is stored in a backup.
type BackupImage struct {
	Reference string `json:"reference"`          // the image reference, as written in the services' specs
	ID        string `json:"id"`                 // the image's ID on the Docker daemon that it was read from
	Platform  string `json:"platform,omitempty"` // the image's platform, such as linux/amd64
	Store     string `json:"store,omitempty"`    // that daemon's image store: classic or containerd
}

var imageIDPattern = regexp.MustCompile(`^(sha256:[0-9a-f]{12,64}|[0-9a-f]{64})$`)

// IsImageID reports whether a reference names an image by its ID.
func IsImageID(reference string) bool { return imageIDPattern.MatchString(reference) }

// SplitImage splits an image reference into NAME:TAG, normalised as docker image ls shows it, and the digest, which is
// "" if the reference has none.
func SplitImage(reference string) (tag, digest string) {
	name, digest, _ := strings.Cut(reference, "@")
	return parseImageName(name).tag, digest
}

// DockerHub is the registry of an image whose name begins with no other.
const DockerHub = "docker.io"

// ImageRegistry returns the registry of an image reference, with its port if it has one.
func ImageRegistry(reference string) string {
	name, _, _ := strings.Cut(reference, "@")
	return parseImageName(name).registry
}

// QualifiedImageRepository returns the repository of an image reference with its registry, such as
// docker.io/library/nginx.
func QualifiedImageRepository(reference string) string {
	name, _, _ := strings.Cut(reference, "@")
	return parseImageName(name).qualifiedRepository
}

type imageName struct{ tag, registry, qualifiedRepository string }

// parsedImageNames caches parseImageName, because parsing takes microseconds and plans compare the images of all
// services with those of all containers.
var parsedImageNames sync.Map

// parseImageName normalises a reference without a digest. One that is no valid name, such as an ID, stays as it is.
func parseImageName(name string) imageName {
	if cached, isCached := parsedImageNames.Load(name); isCached {
		return cached.(imageName)
	}
	parsed := imageName{tag: name, registry: DockerHub, qualifiedRepository: name}
	if named, err := dockerref.ParseNormalizedNamed(name); err == nil {
		parsed = imageName{dockerref.FamiliarString(dockerref.TagNameOnly(named)), dockerref.Domain(named), named.Name()}
	}
	parsedImageNames.Store(name, parsed)
	return parsed
}

// TagForRestoredImage returns the tag that a restore gives to an image when it loads it. Loading may not preserve a digest or an
// ID, so a reference with one gets a special tag, which no registry has.
func TagForRestoredImage(reference string) string {
	tag, digest := SplitImage(reference)
	switch {
	case IsImageID(reference):
		return "localhost/requeen:" + ShortDigest(reference)
	case digest != "":
		return ImageRepository(tag) + ":requeen-" + ShortDigest(digest)
	}
	return tag
}

// IsImmutableImageReference reports whether an image reference contains a digest or is an image ID, so that it can't
// change like a tag.
func IsImmutableImageReference(reference string) bool {
	return strings.Contains(reference, "@") || IsImageID(reference)
}

// ShortDigest returns the first twelve hexadecimal digits of a digest, without the prefix sha256:.
func ShortDigest(digest string) string {
	digits := strings.TrimPrefix(digest, "sha256:")
	return digits[:min(12, len(digits))]
}

// TaskImage records which image a service's task was running, if the service's spec names only a tag.
type TaskImage struct {
	Service   string `json:"service"`   // the name of the service
	Reference string `json:"reference"` // the image reference in the task's spec
	ID        string `json:"id"`        // the image's ID on the task's node
	Digest    string `json:"digest"`    // the digest under which a registry would serve the image
}

// RegistryAnswer is the result of looking up an image reference in its registry. The zero value means that the registry
// was not asked or did not answer.
type RegistryAnswer struct {
	Has    Presence // whether the registry serves the reference
	Digest string   // the digest that the reference resolves to, if the registry serves it
}

// IsUnpullableImageReference reports whether an image reference can't be pulled from any registry: it is an ID, begins with
// localhost/, or has a tag that TagForRestoredImage created.
func IsUnpullableImageReference(reference string) bool {
	return IsImageID(reference) ||
		strings.HasPrefix(reference, "localhost/") ||
		strings.Contains(reference, ":requeen-")
}

// HasRegistryHost reports whether an image reference begins with the hostname of a registry.
func HasRegistryHost(reference string) bool {
	host, _, hasPath := strings.Cut(reference, "/")
	return hasPath && strings.ContainsAny(host, ".:")
}

// IsExactImageFormOfTag reports whether pin is a reference by which a restore may have pinned tag to an exact image:
// either the tag with a digest, or a tag of the same repository that TagForRestoredImage created.
func IsExactImageFormOfTag(pin, tag string) bool {
	if IsImmutableImageReference(tag) || IsUnpullableImageReference(tag) {
		return false
	}
	name, _ := SplitImage(pin)
	localTag := TagForRestoredImage(tag)
	if name == localTag && IsImmutableImageReference(pin) {
		return true
	}
	return strings.HasPrefix(name, ImageRepository(localTag)+":requeen-")
}

// RunningImages returns the image ID of each of the service's running containers on this host.
func (s *Storage) RunningImages(service string) (ids []string) {
	for _, c := range s.Containers {
		if c.Service == service && c.Running {
			ids = append(ids, c.ImageID)
		}
	}
	return ids
}
