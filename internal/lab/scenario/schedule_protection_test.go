//go:build lab

package scenario

import "strings"

// planSays plans with more arguments, and expects all of the texts, however they are wrapped.
func (s *swarm) planSays(texts []string, args ...string) {
	s.t.Helper()
	out := s.does(append([]string{"plan"}, args...)...).stdout
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			s.t.Errorf("the plan lacks %q:\n%s", text, out)
		}
	}
}

func (s *swarm) protectionIsUnchanged() {
	s.t.Helper()
	if out := s.does("plan").stdout; strings.Contains(out, "protection") {
		s.t.Errorf("the plan still shows a change:\n%s", out)
	}
}

// retentionShrinks adds keep rules where only the schedule has the old ones, and plans from an observation.
func (s *swarm) retentionShrinks(node string) {
	s.t.Helper()
	s.on(node, "rm /var/lib/requeen/protection/*")
	s.does("observe", "-out", "seen.json")
	s.edit("  schedule {\n", "  keep { last = 50 }\n  schedule {\n")
	s.planSays([]string{"Less protection:", "keep = all -> last 50 # 0 of"}, "-state", "seen.json")
}

// retentionShrinksWithoutSchedule changes those rules where only the managers' record has the old ones.
func (s *swarm) retentionShrinksWithoutSchedule() {
	s.t.Helper()
	s.edit("last = 50", "last = 40")
	s.planSays([]string{"keep = last 50 -> last 40", "No steps, but the configuration gives less protection"}, "-detailed-exitcode", "-out", "keep.plan")
	s.does("apply", "keep.plan")
	s.protectionIsUnchanged()
	s.edit("last = 40", "last = 45")
	s.planSays([]string{"keep = last 40 -> last 45", "No steps, but the configuration changes the protection"})
	s.does("apply", "-auto-approve")
	s.protectionIsUnchanged()
}
