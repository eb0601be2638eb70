package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// StoredCluster is one of the clusters that share a repository.
type StoredCluster struct {
	Name                 string
	NewestReadableBackup state.Backup // zero if no backup can be read
}

// StoredClusters returns the clusters that have backups in the repository at url. The cluster with the newest backup
// comes first.
func StoredClusters(ctx context.Context, url, asOf string) ([]StoredCluster, error) {
	names, err := repository.Clusters(ctx, url, asOf)
	list := lists.Map(names, func(name string) StoredCluster {
		return StoredCluster{name, newestReadableBackup(ctx, url, asOf, name)}
	})
	slices.SortStableFunc(list, func(a, b StoredCluster) int {
		return b.NewestReadableBackup.TakenAt.Compare(a.NewestReadableBackup.TakenAt)
	})
	return list, err
}

// newestReadableBackup returns a cluster's newest backup in the repository at url, or the zero value if no backup can
// be read.
func newestReadableBackup(ctx context.Context, url, asOf, cluster string) (newest state.Backup) {
	repo, err := repository.Open(ctx, repository.Options{Name: cluster, URL: url, AsOf: asOf, Cluster: cluster,
		NoNewBackups: true})
	if err != nil {
		return newest
	}
	defer func() { _ = repo.Close() }()
	backups, _ := repo.List(ctx) // the command that uses this cluster reports the failure
	for _, b := range backups {
		if b.Problem == nil && b.TakenAt.After(newest.TakenAt) {
			newest = b
		}
	}
	return newest
}

func (c StoredCluster) String() string {
	if c.NewestReadableBackup.ID == "" {
		return c.Name
	}
	return terminal.PrintableText(fmt.Sprintf("%s (%s at %s, %s)", c.Name,
		c.NewestReadableBackup.Node, c.NewestReadableBackup.Address,
		words.Time(c.NewestReadableBackup.TakenAt)))
}

// mayIncludeHosts reports whether the cluster's newest backup has a node for each of the hosts. It also returns true if
// the cluster's nodes are unknown.
func (c StoredCluster) mayIncludeHosts(hosts []schema.NewHost) bool {
	names := lists.Map(c.NewestReadableBackup.Nodes, func(n state.BackupNode) string { return n.Name })
	isUnknownNode := func(h schema.NewHost) bool { return !slices.Contains(names, h.Node) }
	return len(names) == 0 || !slices.ContainsFunc(hosts, isUnknownNode)
}

// onlyClusterMatchingHosts returns the name of the only cluster that has the nodes named in -host, or an error unless exactly one
// cluster does.
func onlyClusterMatchingHosts(all []StoredCluster, hosts []schema.NewHost) (string, error) {
	matching := lists.Filter(all, func(c StoredCluster) bool { return c.mayIncludeHosts(hosts) })
	if len(matching) == 1 {
		return matching[0].Name, nil
	}
	return "", diag.Diagnostic{Severity: diag.Error, Summary: "There are backups of several clusters",
		Detail: "They are: " + strings.Join(lists.SortedUnique(lists.Map(all, StoredCluster.String)), ", ") + ".",
		Remedy: "add -cluster NAME"}
}

// checkOneSwarmPerClusterName returns an error if several swarms have stored backups under the same cluster name, because requeen
// can't tell which swarm is meant.
func checkOneSwarmPerClusterName(ctx context.Context, repo *repository.Repository) error {
	backups, err := repo.List(ctx)
	backups = lists.Filter(backups, func(b state.Backup) bool { return b.Kind == state.KindRegular && holdsConfig(b) })
	slices.SortFunc(backups, func(a, b state.Backup) int { return b.TakenAt.Compare(a.TakenAt) })
	var swarms, newest []string
	for _, b := range backups {
		if !slices.Contains(swarms, b.SwarmID) {
			swarms = append(swarms, b.SwarmID)
			newest = append(newest,
				terminal.PrintableText(fmt.Sprintf("%s of swarm %s (%s at %s)", b.ID, b.SwarmID, b.Node, b.Address)))
		}
	}
	if len(swarms) < 2 {
		return err
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.TwoClusters,
		Summary: "Several swarms have backups under this cluster's name",
		Detail:  "Their newest backups are " + words.List(newest) + ". Nothing was written.",
		Remedy:  "add the ID of the backup that you want to the command"}
}
