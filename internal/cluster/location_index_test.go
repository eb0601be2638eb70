package cluster

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestLocationIndexFindsWhatASourceIsWithin(t *testing.T) {
	locations := []string{"/", "/srv", "/srv/", "/srv//", "/srv//a", "/srv/a", "/srv/a/", "/srv/ab", "/srv/a/b", "srv", "/srv/a", ""}
	b := &state.Backup{}
	for _, location := range locations {
		b.Data = append(b.Data, state.BackupData{Found: true, Name: state.DiscoveredSourceName(location, "n1")})
	}
	index := newLocationIndex(&schema.Config{}, b)
	for _, location := range locations {
		for _, place := range []*Source{{Volume: location}, {Path: location}} {
			var want []int
			for at, outer := range locations {
				if place.isWithin(outer) {
					want = append(want, at)
				}
			}
			if got := index.positionsAround(place); !slices.Equal(got, want) {
				t.Errorf("volume %q, path %q: got %v, want %v", place.Volume, place.Path, got, want)
			}
		}
	}
}
