package object

import (
	"context"
	"errors"
	"time"

	"gocloud.dev/blob"
)

// ResticSettings returns the environment variables with which restic on a host uses dir in the bucket as its
// repository.
func (s *Store) ResticSettings(ctx context.Context, dir string) (map[string]string, error) {
	settings, err := s.ResticEnvironment(ctx, s.KeyPrefix+dir)
	if err != nil {
		return nil, s.Service.Explain(err)
	}
	return settings, nil
}

// TrustedCAs returns the additional CA certificates that the store trusts, in PEM format, or nil if there are
// none.
func (s *Store) TrustedCAs(ctx context.Context) ([]byte, error) {
	if s.LoadCABundle == nil {
		return nil, nil
	}
	return s.LoadCABundle(ctx)
}

// SignedLink returns a signed URL from which an object can be downloaded until life has passed. It returns
// errors.ErrBackupAPIUnsupported if the provider can't sign URLs.
func (s *Store) SignedLink(ctx context.Context, key string, life time.Duration) (string, error) {
	if !s.CanSignURLs {
		return "", errors.ErrUnsupported
	}
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return "", err
	}
	return bucket.SignedURL(ctx, s.KeyPrefix+key, &blob.SignedURLOptions{Expiry: life})
}
