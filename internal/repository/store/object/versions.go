package object

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// Versions returns the versions of each key below prefix, newest first. It returns errors.ErrBackupAPIUnsupported if requeen
// can't list versions for the provider.
func (s *Store) Versions(ctx context.Context, prefix string) (map[string][]store.Version, error) {
	if s.ListVersions == nil {
		return nil, errors.ErrUnsupported
	}
	bucket, err := s.ensureBucketOpen(ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.ListVersions(ctx, bucket, s.Name, s.KeyPrefix+prefix)
	if response, _ := s.Service.Answered(err); response.notBuilt() {
		return nil, nil // the server is treated like a bucket without versioning
	}
	byKey := map[string][]store.Version{}
	for _, v := range all {
		if !strings.HasSuffix(v.Key, "/") {
			v.Key = strings.TrimPrefix(v.Key, s.KeyPrefix)
			byKey[v.Key] = append(byKey[v.Key], v)
		}
	}
	return byKey, s.Service.Explain(err)
}
