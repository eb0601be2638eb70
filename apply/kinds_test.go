package apply

import (
	"testing"

	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Every kind of step can be run for each of its purposes.
func TestEveryKindIsRun(t *testing.T) {
	table := newRunner(Ports{}, Request{}).kinds
	for _, kind := range plan.Kinds() {
		for _, purpose := range kind.Purposes() {
			s := plan.Step{Kind: kind}
			switch purpose {
			case plan.ForBackup:
				s.Backup = "state"
			case plan.ForRecovery:
				s.Recovery = "20260301T120000Z-0a1b2c"
			case plan.ForData:
				s.DataRestore = &plan.DataRestore{}
			case plan.ForObjects:
				s.Objects = &plan.ObjectsBack{}
			case plan.ForMaintenance:
				s.Maintenance = &document.MaintenanceWork{}
			case plan.ForMove: // the steps of a cut-over stand for plans of their own
				continue
			case plan.ForShape, plan.ForKeeping, plan.ForSchedule:
			}
			if have := s.Purpose(); have != purpose {
				t.Errorf("%s is for %s, want %s", kind, have, purpose)
			}
			k := table.Find(s)
			if k.Run == nil {
				t.Errorf("nothing runs %s for %s", kind, purpose)
			}
			if purpose == plan.ForShape && (k.Validate == nil || k.Validate(s) == nil) {
				t.Errorf("a %s that does not say what to do is not refused", kind)
			}
		}
	}
}
