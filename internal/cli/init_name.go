package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/schema"
)

// defaultClusterName is the placeholder for the cluster's name until init has chosen one, and the fallback if it finds
// none.
const defaultClusterName = "swarm"

// clusterNameLookupTimeout limits how long init searches the repository for the swarm's existing backups.
const clusterNameLookupTimeout = time.Minute

// assignClusterName sets in.Name when init runs without -name, and tells the user if the name is new.
func (a *app) assignClusterName(ctx context.Context, in *initialize.Input) {
	ctx, cancel := context.WithTimeout(ctx, clusterNameLookupTimeout)
	defer cancel()
	// The error is ignored here, because adoptWithRepository reports an unusable repository.
	stored, _ := backup.StoredClusters(ctx, cmp.Or(in.Repository, initialize.DefaultRepository), "")
	in.Name, in.IsUnused = chooseClusterName(*in, initialize.Config(*in).Config.Cluster.ID, stored)
	if !in.IsUnused {
		return
	}
	_, _ = fmt.Fprintf(a.Err,
		"The cluster gets the new name %s, from the manager's hostname and four random characters that keep\n"+
			"its backups apart from other clusters'. To choose a name, or to continue earlier backups, delete the\n"+
			"configuration before the first apply, and run init again with -name NAME.\n", in.Name)
	if len(stored) > 0 {
		_, _ = fmt.Fprintf(a.Err, "The repository also holds %s.\n",
			words.Few(lists.Map(stored, backup.StoredCluster.String), 5))
	}
}

// chooseClusterName returns the cluster name that the swarm's backups or its installed schedule use, or else a new
// name. A new name has a random suffix for two reasons: rented servers often share hostnames, and retention must not
// prune another cluster's backups on a disk that is mounted later.
func chooseClusterName(in initialize.Input, swarmID string, stored []backup.StoredCluster) (name string, isNew bool) {
	for _, c := range stored {
		if swarmID != "" && c.NewestReadableBackup.SwarmID == swarmID {
			return c.Name, false
		}
	}
	for _, id := range slices.Sorted(maps.Keys(in.Hosts)) {
		for _, s := range in.Hosts[id].Schedules {
			hasBackupsUnderName := func(c backup.StoredCluster) bool {
				return c.Name == s.Cluster && c.NewestReadableBackup.ID != ""
			}
			if !slices.ContainsFunc(stored, hasBackupsUnderName) {
				return s.Cluster, false
			}
		}
	}
	// Hosts record an interrupted recovery under the cluster's name, so a second init must choose the same name.
	if in.ForRecovery && len(stored) == 0 {
		return defaultClusterName, false
	}
	name, _, _ = strings.Cut(in.Hosts[in.FromID].Hostname, ".")
	if !schema.IsName(name) {
		name = defaultClusterName
	}
	return strings.ToLower(fmt.Sprintf("%.30s-%.4s", name, rand.Text())), true
}
