package restore

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

func TestLoadCountsOnlyWhenTheDigestHolds(t *testing.T) {
	refusal := errors.New("no space left")
	for name, c := range map[string]struct {
		takes       int64 // bytes that the engine reads before it answers
		end, answer error
		want        error
	}{
		"whole":                       {1 << 20, io.EOF, nil, nil},
		"answered early":              {10, io.EOF, nil, nil},
		"answered early, and damaged": {10, repoerr.ErrDigest, nil, repoerr.ErrDigest},
		"refused for the damage":      {1 << 20, repoerr.ErrDigest, refusal, repoerr.ErrDigest},
		"refused early":               {10, io.EOF, refusal, refusal},
	} {
		archive := io.MultiReader(bytes.NewReader(make([]byte, 100_000)), iotest.ErrReader(c.end))
		_, err := loadAndDrainArchive(archive, func(r io.Reader) (string, error) {
			_, _ = io.CopyN(io.Discard, r, c.takes)
			return "sha256:0a1b", c.answer
		})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// imageIDs is an engine with the IDs of images by their references.
type imageIDs map[string]string

func (e imageIDs) InspectImage(_ context.Context, reference string) (engine.Image, error) {
	return engine.Image{ID: e[reference]}, nil
}

func (e imageIDs) TagImage(_ context.Context, id, tag string) error {
	e[tag] = id
	return nil
}

func TestTagOfALoadedImage(t *testing.T) {
	const pinned, own, aside = "app:1@sha256:0123456789abcdef", "app:requeen-0123456789ab", "app:1-before-r1"
	for name, c := range map[string]struct {
		reference     string
		replace       bool
		before, after imageIDs
		want          ports.ImageLoaded
	}{
		"absent":            {"app:1", false, imageIDs{}, imageIDs{"app:1": "ours"}, ports.ImageLoaded{}},
		"another stays":     {"app:1", false, imageIDs{"app:1": "new"}, imageIDs{"app:1": "new"}, ports.ImageLoaded{Present: true}},
		"another, replaced": {"app:1", true, imageIDs{"app:1": "new"}, imageIDs{"app:1": "ours", aside: "new"}, ports.ImageLoaded{Aside: aside}},
		"replaced before":   {"app:1", true, imageIDs{"app:1": "ours", aside: "new"}, imageIDs{"app:1": "ours", aside: "new"}, ports.ImageLoaded{Present: true, Aside: aside}},
		"pinned, absent":    {pinned, true, imageIDs{"app:1": "new"}, imageIDs{"app:1": "new", own: "ours"}, ports.ImageLoaded{}},
		"pinned, resolves":  {pinned, false, imageIDs{pinned: "ours"}, imageIDs{pinned: "ours", own: "ours"}, ports.ImageLoaded{Present: true}},
	} {
		tag := newTagAssignment(ports.ImageLoad{RestoreID: "r1", Replace: c.replace}, state.BackupImage{Reference: c.reference, ID: "ours"})
		got, err := tag.resolveAndTagIfPresent(t.Context(), c.before)
		if err == nil && !got.Present {
			got.Aside, err = tag.applyTag(t.Context(), c.before, "ours")
		}
		if err != nil || got != c.want || !maps.Equal(c.before, c.after) {
			t.Errorf("%s: %+v, %v, and the engine has %v", name, got, err, c.before)
		}
	}
	long := newTagAssignment(ports.ImageLoad{RestoreID: "r1"}, state.BackupImage{Reference: "host:5000/app:" + strings.Repeat("x", maxTagLength)})
	if tag := strings.TrimPrefix(long.replacedImageTag, "host:5000/app:"); len(tag) != maxTagLength || !strings.HasSuffix(tag, "-before-r1") {
		t.Errorf("set aside as %s", long.replacedImageTag)
	}
}
