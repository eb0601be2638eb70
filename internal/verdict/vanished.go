package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// vanished finds the repositories of a block that have lost backups.
func (j *judge) vanished(n *cluster.Need) {
	for _, name := range n.Block.Places() {
		r := j.Cluster.Observed.Repository(name)
		if r == nil || len(r.Lost) == 0 {
			continue
		}
		seenAt := slices.MinFunc(r.Lost, func(a, b state.Absence) int { return a.SeenAt.Compare(b.SeenAt) }).SeenAt
		newest, remedy := r.Lost[len(r.Lost)-1].ID, diag.Remedy(diag.BackupsVanished)
		if strings.HasPrefix(r.URL, "s3:") {
			remedy = "A bucket with versions still has them: requeen backup list -as-of " + seenAt.Add(time.Second).UTC().Format(time.RFC3339) + ". " + remedy
		}
		areOldest := !slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem == nil && b.ID < newest })
		if areOldest && !n.Block.Incremental && slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem == nil && b.TakenAt.Before(seenAt) }) {
			remedy = `If a rule of the storage deletes old backups, let keep delete them first: for a rule of 30 days, write only keep { within = "28d" }. ` + remedy
		}
		j.flaws = append(j.flaws, Flaw{Kind: Vanished, Block: n.Block.Name, Code: diag.BackupsVanished, Sources: []string{name}, remedy: remedy,
			cause: fmt.Sprintf("%s vanished from repository %q. The newest is %s. Last seen: %s", words.Count(len(r.Lost), "backup has", "backups have"), name, newest, words.Time(seenAt))})
	}
}
