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
