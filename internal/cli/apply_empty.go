package cli

import (
	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/plan"
)

// applyNothing is apply of a plan file without steps: nothing is contacted, what the plan
// does not reach is named, also to the hooks, and the exit status is that of plan.
func (s *session) applyNothing(f applyFlags, p *plan.Plan, digest string) error {
	if err := apply.Check(p, digest, apply.Approval{Digest: f.digest, Codes: f.approve}); err != nil {
		return err
	}
	defer s.unmadeHooks(p, s.app.now(), nil)
	if !f.json {
		s.app.screen(s.app.out).Nothing(p)
		return planStatus(p, false)
	}
	sink, now := s.sink(true, p), s.app.now().UTC()
	sink.Event(apply.Event{Type: apply.RunStarted, At: now, Digest: digest, Text: p.Summary})
	for _, u := range p.Unmet {
		sink.Event(apply.Event{Type: apply.Note, At: now, Node: u.Node, Text: "not reached by this plan: " + u.Code + " " + u.Goal + ". " + u.Reason, Remedy: u.Remedy})
	}
	end := apply.Event{Type: apply.RunDone, At: now, Digest: digest, Text: "the plan has no steps, so there was nothing to do"}
	if len(p.Unmet) > 0 {
		end.Type, end.Text, end.Error, end.Remedy = apply.RunFailed, "", "something is due, but the plan has no step for it", "Fix that, then run requeen plan again."
	}
	sink.Event(end)
	return planStatus(p, false)
}
