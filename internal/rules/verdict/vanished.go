package verdict

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkVanishedBackups adds a flaw for each of a block's repositories from which backups have disappeared without
// requeen removing them.
func (j *judge) checkVanishedBackups(n *cluster.Need) {
	for _, name := range n.Block.Places() {
		r := j.Cluster.Observed.Repository(name)
		if r == nil || len(r.Lost) == 0 {
			continue
		}
		seenAt := slices.MinFunc(r.Lost, func(a, b state.Absence) int { return a.SeenAt.Compare(b.SeenAt) }).SeenAt
		newest, remedy := r.Lost[len(r.Lost)-1].ID, diag.Remedy(diag.BackupsVanished)
		if strings.HasPrefix(r.URL, "s3:") { // this machine may have last seen the bucket long before the loss
			remedy = "A bucket with versioning still has them. To find the time for -as-of: requeen backup list. " + remedy
		}
		areOldest := !slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem == nil && b.ID < newest })
		predatesLoss := func(b state.Backup) bool { return b.Problem == nil && b.TakenAt.Before(seenAt) }
		if areOldest && !n.Block.Incremental && slices.ContainsFunc(r.Backups, predatesLoss) {
			remedy = `If a lifecycle rule of the storage deletes old backups, let keep delete them first. ` +
				`For a rule of 30 days, use only keep { within = "28d" }. ` + remedy
		}
		cause := fmt.Sprintf("at least %s vanished from repository %q. The newest known is %s, last seen %s",
			words.Count(len(r.Lost), "backup has", "backups have"), name, newest, words.Time(r.Lost[len(r.Lost)-1].SeenAt))
		j.flaws = append(j.flaws, Flaw{
			Kind: Vanished, BackupBlockName: n.Block.Name, Code: diag.BackupsVanished, Sources: []string{name},
			causeTemplate: cause, remedy: remedy,
		})
	}
}

// noteDamagedOldBackups adds a notice for each repository in which a block's earlier backups have damaged sources. That
// raises no alarm, because nothing can repair them.
func (j *judge) noteDamagedOldBackups(n *cluster.Need) {
	for _, r := range n.Places {
		count := lists.Count(r.Backups, func(b state.Backup) bool {
			isEarlier := n.Newest != nil && b.ID < n.Newest.ID
			return isEarlier && b.Backup == n.Block.Name && len(b.DamagedSources()) > 0
		})
		if count > 0 {
			j.flaws = append(j.flaws, Flaw{
				Kind: OldDamage, BackupBlockName: n.Block.Name, Code: diag.SourcesDamaged, RaisesNoAlarm: true,
				causeTemplate: fmt.Sprintf("%s damaged data in repository %q",
					words.Count(count, "earlier backup has", "earlier backups have"), r.Name),
				remedy: diag.Remedy(diag.SourcesDamaged),
			})
		}
	}
}
