package repository

import (
	"context"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
)

// listedPrefixes is a store that records what is listed.
type listedPrefixes struct {
	store.Store
	prefixes []string
}

func (s *listedPrefixes) List(ctx context.Context, prefix string) ([]store.Object, error) {
	s.prefixes = append(s.prefixes, prefix)
	return s.Store.List(ctx, prefix)
}

func TestSearchListsTheClusterOnlyForOldBackups(t *testing.T) {
	onEveryStore(t, func(t *testing.T, r *Repository) {
		const nights = individuallyReadBackupCount + 2
		for n := 1; n <= nights; n++ {
			backUpImage(t, r, night(n), uint64(n))
		}
		plain := r.store
		for n := 1; n <= nights; n++ {
			listed, d := &listedPrefixes{Store: plain}, imageOf(uint64(n))
			r.store = listed
			if _, found, err := r.ReuseIntactSharedImage(ctx, &d); !found || err != nil {
				t.Errorf("the image of night %d is not found: %v", n, err)
			}
			if isOld := n <= nights-individuallyReadBackupCount; slices.Contains(listed.prefixes, r.clusterKeyPrefix()) != isOld {
				t.Errorf("the search for the image of night %d lists %q", n, listed.prefixes)
			}
		}
	})
}
