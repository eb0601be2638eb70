package object

import (
	"context"
	"errors"
	"time"

	"gocloud.dev/blob"
)

// ResticSettings makes a Store a store.Shared.
func (s *Store) ResticSettings(ctx context.Context, dir string) (map[string]string, error) {
	settings, err := s.Restic(ctx, s.Prefix+dir)
	if err != nil {
		return nil, s.Service.Explain(err)
	}
	return settings, nil
}

// LinkAuthorities is part of store.Signer.
func (s *Store) LinkAuthorities(ctx context.Context) ([]byte, error) {
	if s.Authorities == nil {
		return nil, nil
	}
	return s.Authorities(ctx)
}

// SignedLink makes a Store a store.Signer.
func (s *Store) SignedLink(ctx context.Context, key string, life time.Duration) (string, error) {
	if !s.SignsLinks {
		return "", errors.ErrUnsupported
	}
	bucket, err := s.opened(ctx)
	if err != nil {
		return "", err
	}
	return bucket.SignedURL(ctx, s.Prefix+key, &blob.SignedURLOptions{Expiry: life})
}
