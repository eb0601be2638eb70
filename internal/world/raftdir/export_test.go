package raftdir

import "context"

// ClusterLabels are the labels of the spec of the swarm in a directory.
func ClusterLabels(ctx context.Context, dir string) (map[string]string, error) {
	all, err := saved(ctx, dir, nil)
	if err != nil {
		return nil, err
	}
	return all.Clusters[0].Spec.Annotations.Labels, nil
}
