package state

import (
	"regexp"
	"strings"
)

// The stores in which an engine keeps its images.
const (
	StoreClassic    = "classic"
	StoreContainerd = "containerd"
)

// BackupImage is what a backup records of an image.
type BackupImage struct {
	Reference string `json:"reference"`          // as the services' specs have it
	ID        string `json:"id"`                 // on the engine that it was read from
	Platform  string `json:"platform,omitempty"` // such as linux/amd64
	Store     string `json:"store,omitempty"`    // StoreClassic or StoreContainerd
}

var imageID = regexp.MustCompile(`^(sha256:[0-9a-f]{12,64}|[0-9a-f]{64})$`)

// IsImageID reports whether a reference names an image by its ID.
func IsImageID(reference string) bool { return imageID.MatchString(reference) }

// SplitImage returns the name and tag of a reference as an engine lists them, and its digest or "".
func SplitImage(reference string) (tag, digest string) {
	tag, digest, _ = strings.Cut(reference, "@")
	for _, hub := range []string{"docker.io/library/", "docker.io/", "index.docker.io/library/", "index.docker.io/", "library/"} {
		if short, cut := strings.CutPrefix(tag, hub); cut {
			tag = short
			break
		}
	}
	if ImageRepository(tag) == tag && !IsImageID(tag) {
		tag += ":latest"
	}
	return tag, digest
}

// LocalTag returns the tag that an image gets when it is loaded. A digest or an ID may not survive
// that, so such a reference gets a tag of its own, which no registry has.
func LocalTag(reference string) string {
	tag, digest := SplitImage(reference)
	switch {
	case IsImageID(reference):
		return "localhost/requeen:" + ShortDigest(reference)
	case digest != "":
		return ImageRepository(tag) + ":requeen-" + ShortDigest(digest)
	}
	return tag
}

// IsPinned reports whether a reference names its image by a digest or an ID.
func IsPinned(reference string) bool { return strings.Contains(reference, "@") || IsImageID(reference) }

// ShortDigest returns the first twelve digits of a digest.
func ShortDigest(digest string) string {
	digits := strings.TrimPrefix(digest, "sha256:")
	return digits[:min(12, len(digits))]
}

// TaskImage is an image that a task ran, of a service that names only a tag.
type TaskImage struct {
	Service   string `json:"service"`   // its name
	Reference string `json:"reference"` // as its spec has it
	ID        string `json:"id"`        // on the engine of the task
	Digest    string `json:"digest"`    // by which a registry would have it
}

// RegistryAnswer is what a registry has said of a reference. The zero value stands for no answer.
type RegistryAnswer struct {
	Has    Presence
	Digest string
}

// IsLocalImage reports whether a reference is one that no registry has.
func IsLocalImage(reference string) bool {
	return IsImageID(reference) || strings.HasPrefix(reference, "localhost/") || strings.Contains(reference, ":requeen-")
}

// NamesRegistry reports whether a reference begins with the host of a registry.
func NamesRegistry(reference string) bool {
	host, _, hasPath := strings.Cut(reference, "/")
	return hasPath && strings.ContainsAny(host, ".:")
}

// IsPinOf reports whether a reference has one of the forms in which a restore pins a tag.
func IsPinOf(pin, tag string) bool {
	name, _ := SplitImage(pin)
	own := LocalTag(tag)
	isPinForm := name == own && IsPinned(pin) || strings.HasPrefix(name, ImageRepository(own)+":requeen-")
	return isPinForm && !IsPinned(tag) && !IsLocalImage(tag)
}

// RunningImages returns the IDs of the images that the tasks of a service run.
func (s *Storage) RunningImages(service string) (ids []string) {
	for _, c := range s.Containers {
		if c.Service == service && c.Running {
			ids = append(ids, c.ImageID)
		}
	}
	return ids
}
