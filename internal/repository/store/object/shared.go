package object

import "context"

// ResticSettings makes a Store a store.Shared.
func (s *Store) ResticSettings(ctx context.Context, dir string) (map[string]string, error) {
	settings, err := s.Restic(ctx, s.Prefix+dir)
	if err != nil {
		return nil, s.Service.Explain(err)
	}
	return settings, nil
}
