package simcluster

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/image"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// imageID returns the ID and the digest of an image in the registry, which has every image.
func imageID(reference string) string {
	if _, id, isPinned := strings.Cut(reference, "sha256:"); isPinned {
		return "sha256:" + id
	}
	return "sha256:" + digest(reference)
}

// imageKey removes the tag from a reference that has a digest.
func imageKey(reference string) string {
	if tagged, id, isPinned := strings.Cut(reference, "@"); isPinned {
		return state.ImageRepository(tagged) + "@" + id
	}
	return reference
}

// pull adds an image to the host unless it is there, and returns its ID.
func (m *machine) pull(reference string) string {
	key, id := imageKey(reference), imageID(reference)
	if m.images[key] == "" {
		m.images[key], m.images[id] = id, id
	}
	return m.images[key]
}

func (m *machine) imageSummary(id string) image.Summary {
	s := image.Summary{ID: id, Size: 1 << 20}
	for _, key := range slices.Sorted(maps.Keys(m.images)) {
		switch {
		case m.images[key] != id || key == id:
		case strings.Contains(key, "@"):
			s.RepoDigests = append(s.RepoDigests, key)
		default:
			s.RepoTags = append(s.RepoTags, key)
		}
	}
	return s
}

func listImages(r request) ([]image.Summary, error) {
	return lists.Map(lists.SortedUnique(slices.Collect(maps.Values(r.host.images))), r.host.imageSummary), nil
}

func inspectImage(r request) (image.InspectResponse, error) {
	id := r.host.images[imageKey(r.id)]
	if id == "" {
		return image.InspectResponse{}, notFound("No such image: " + r.id)
	}
	s := r.host.imageSummary(id)
	return image.InspectResponse{ID: id, RepoTags: s.RepoTags, RepoDigests: s.RepoDigests, Size: s.Size, Os: "linux", Architecture: "amd64"}, nil
}

func pullImage(r request) error {
	if isImport := r.URL.Query().Has("fromSrc"); isImport {
		r.host.pull(r.URL.Query().Get("repo"))
		return nil
	}
	separator, tag := ":", r.URL.Query().Get("tag")
	if strings.HasPrefix(tag, "sha256:") {
		separator = "@"
	}
	r.host.pull(r.URL.Query().Get("fromImage") + separator + tag)
	return nil
}

func removeImage(r request) ([]image.DeleteResponse, error) {
	_, err := inspectImage(r)
	delete(r.host.images, imageKey(r.id))
	return nil, err
}

func tagImage(r request) error {
	found, err := inspectImage(r)
	if err == nil {
		r.host.images[r.URL.Query().Get("repo")+":"+r.URL.Query().Get("tag")] = found.ID
	}
	return err
}

func saveImage(r request) ([]byte, error) { return savedImage(r.URL.Query().Get("names")), nil }

func savedImage(id string) []byte {
	dir := newDirectory()
	dir.write("id", id)
	dir.write("config.json", "{}")
	dir.write("manifest.json", `[{"Config": "config.json", "Layers": []}]`)
	return dir.pack("", nil).Bytes()
}

func (l *login) SaveImage(ctx context.Context, _, id string) (io.ReadCloser, error) {
	if err := l.ping(ctx, "SaveImage"); err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(savedImage(id))), nil
}

// decompressedImage returns an archive that is compressed with zstd, with gzip or not at all, as Docker reads it.
func decompressedImage(body []byte) io.Reader {
	if plain, err := archive.DecompressAll(body); err == nil {
		return bytes.NewReader(plain)
	}
	if plain, err := gzip.NewReader(bytes.NewReader(body)); err == nil {
		return plain
	}
	return bytes.NewReader(body)
}

func loadImage(r request) ([]byte, error) {
	dir, err := unpack(decompressedImage(r.body))
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(nil, `{"stream": "Loaded image ID: %s"}`, r.host.pull(dir.read("id"))), nil
}
