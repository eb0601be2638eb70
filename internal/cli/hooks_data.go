package cli

import (
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// lacks is the declared data that a backup was made without: what could not be read, and
// all of it in the backup that a recovery ends with.
func (s *session) lacks(block *schema.Backup, b *state.Backup, left []apply.LeftOut) []apply.LeftOut {
	for _, d := range block.Data {
		if b.Source(d.ID()) != nil {
			continue
		}
		out := apply.LeftOut{Source: d.ID(), Node: d.Node, Reason: "the backup at the end of a recovery contains only the swarm; the next backup reads the data"}
		if s.seen != nil {
			if last := plan.NewestWith(s.seen, *b, d.ID()); last != nil {
				out.LastBackup, out.LastAt = last.ID, last.TakenAt
			}
		}
		left = append(left, out)
	}
	return left
}

// afterFailed is the error of a run that made its backup and then says that a command which
// runs after the data failed, that a service is not up again, or that a found source is missing; nil of any other.
func afterFailed(err error) error {
	var at *apply.RunError
	if errors.As(err, &at) && (at.Diag.Code == diag.CommandAfterFailed || at.Diag.Code == diag.SourcesFailed) {
		return err
	}
	return nil
}
