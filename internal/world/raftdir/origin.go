package raftdir

import (
	"context"
	"slices"
	"time"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/base/lists"
)

// Origin is what the swarm in a copy tells of the manager that the copy was made on.
type Origin struct {
	Hostname      string
	EngineVersion string
	// Newest is when the newest of the swarm's objects was last changed. A swarm that lives
	// changes one every RestEver at least.
	Newest time.Time
}

// RestEver is how long a swarm writes nothing at most: it makes new keys for the traffic
// between its nodes then.
const RestEver = 12 * time.Hour

// TellOrigin reads it in dir, a private copy, which is only read. Errors are Inventory's.
func TellOrigin(ctx context.Context, dir string, unlockKey []byte) (Origin, error) {
	all, err := saved(ctx, dir, unlockKey)
	if err != nil {
		return Origin{}, err
	}
	cert, err := readFile(dir, fileNodeCert, whyNodeCert)
	if err != nil {
		return Origin{}, err
	}
	_, _, nodeID, _, err := InspectCertificate(cert)
	if err != nil {
		return Origin{}, err
	}
	o := Origin{Newest: newestChange(all)}
	for _, n := range all.Nodes {
		if n.ID == nodeID {
			o.of(n)
		}
	}
	return o, nil
}

func (o *Origin) of(n *api.Node) {
	if d := n.Description; d != nil {
		o.Hostname = d.Hostname
		if d.Engine != nil {
			o.EngineVersion = d.Engine.EngineVersion
		}
	}
}

func newestChange(all *api.StoreSnapshot) (newest time.Time) {
	for _, m := range slices.Concat(metas(all.Clusters), metas(all.Nodes), metas(all.Services), metas(all.Tasks), metas(all.Networks), metas(all.Secrets), metas(all.Configs)) {
		for _, stamp := range []*gogotypes.Timestamp{m.CreatedAt, m.UpdatedAt} {
			if at, err := gogotypes.TimestampFromProto(stamp); err == nil && at.After(newest) {
				newest = at.UTC()
			}
		}
	}
	return newest
}

func metas[T api.StoreObject](objects []T) []api.Meta { return lists.Map(objects, T.GetMeta) }
