package object

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/store"
)

type retriesListingsKey struct{}

func withListingRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, retriesListingsKey{}, true)
}

// retryingListings overrides each method of a Store that may list objects. Reads and removals do so to confirm that an
// object is missing.
type retryingListings struct{ *Store }

// WithListingRetries implements store.Bucket.
func (s *Store) WithListingRetries() store.Store { return retryingListings{s} }

func (s retryingListings) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return s.Store.List(withListingRetries(ctx), prefix)
}

func (s retryingListings) ListNames(ctx context.Context, prefix string) ([]string, error) {
	return s.Store.ListNames(withListingRetries(ctx), prefix)
}

func (s retryingListings) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	return s.Store.Open(withListingRetries(ctx), key)
}

func (s retryingListings) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	return s.Store.OpenRange(withListingRetries(ctx), key, offset, length)
}

func (s retryingListings) Remove(ctx context.Context, key string) error {
	return s.Store.Remove(withListingRetries(ctx), key)
}

func (s retryingListings) CreateOnce(ctx context.Context, key string, data []byte) error {
	return s.Store.CreateOnce(withListingRetries(ctx), key, data)
}
