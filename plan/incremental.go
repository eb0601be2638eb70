package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// incrementalWords says how restic stores the sources of a step.
func incrementalWords(n *cluster.Need, sources []DataSource) string {
	text := fmt.Sprintf("Reads %s, and stores what has changed since the last backup in %q, with restic", sourceNames(sources), n.Block.Repository)
	if n.Block.Direct {
		text += ". The hosts write to the storage themselves"
	}
	return text
}

// filesPauseHazard names what may be paused so that its files are of one moment.
func (p *planner) filesPauseHazard(s Step) {
	var users []string
	limit := 0
	for _, d := range s.Data.Sources {
		if d.PauseSeconds > 0 && d.LeftOut == "" {
			users, limit = slices.Concat(users, d.Services, d.Containers), d.PauseSeconds
		}
	}
	slices.Sort(users)
	if users = slices.Compact(users); len(users) > 0 {
		p.hazard(diag.ContainersPaused, s.ID, "", "%s may be paused for up to %s, if %s files change while they are read", words.Few(users, 8),
			words.Span(time.Duration(limit)*time.Second), words.Plural(len(users), "its", "their"))
	}
}

// resticLack is why restic can't restore a source on a node. A stream is read by requeen's machine, and n may be
// nil for one.
func (p *planner) resticLack(b *state.Backup, held state.BackupData, n *cluster.Node) state.ResticLack {
	here := p.cluster.Observed.Restic
	switch snapshot := b.SnapshotOf(held); {
	case snapshot.ID == "":
		return state.ResticLack{}
	case snapshot.Stream || n == nil:
		return here.LackHere()
	}
	return here.LackOn(&n.Host)
}

// resticRefusal returns a lack as the refusal of a source. Its reason names no source, so that it is said once.
func resticRefusal(id string, lack state.ResticLack) *dataRefusal {
	return &dataRefusal{id: id, code: diag.ResticMissing, node: lack.Node, reason: "The backup is incremental, but " + lack.Reason, remedy: words.Sentence(lack.Remedy)}
}
