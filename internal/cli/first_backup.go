package cli

import (
	"context"

	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// firstBackups makes the backups with which a recovery or the replacement of a host ends. They are planned only now: the data that they
// take are found in the running swarm. Like a schedule's, such a plan needs no review.
func (s *session) firstBackups(ctx context.Context, f applyFlags, recovery *plan.Plan) error {
	w := wish{first: true, backup: true}
	for _, name := range recovery.FirstBackups {
		w.targets = append(w.targets, plan.TargetBackup+name)
	}
	p, err := s.toRun(ctx, w, f.json)
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if err := backupOnly(p); err != nil {
		return err
	}
	if len(p.Steps) > 0 {
		s.tell(f, "\nThe applications are back. Their backup follows.\n")
		f.digest, f.approve = "", nil // they were for the recovery
		if err := s.runPlan(ctx, f, p, digest, raw, false); err != nil {
			return err
		}
	}
	for _, name := range recovery.FirstBackups {
		if err := notMade(p, name, false); err != nil {
			return err
		}
	}
	return nil
}
