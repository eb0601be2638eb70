package apply

import (
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// Every kind of step can be run for each of its purposes.
func TestEveryKindIsRun(t *testing.T) {
	table := newRunner(ports.Ports{}, Request{}).kinds
	for _, kind := range document.Kinds() {
		for _, purpose := range kind.Purposes() {
			s := document.Step{Kind: kind}
			switch purpose {
			case document.ForBackup:
				s.Backup = "state"
			case document.ForRecovery:
				s.Recovery = "20260301T120000Z-0a1b2c"
			case document.ForData:
				s.DataRestore = &document.DataRestore{}
			case document.ForObjects:
				s.Objects = &document.ObjectsBack{}
			case document.ForMaintenance:
				s.Maintenance = &document.MaintenanceWork{}
			case document.ForMove: // the steps of a cut-over stand for plans of their own
				continue
			case document.ForShape, document.ForKeeping, document.ForSchedule:
			}
			if have := s.Purpose(); have != purpose {
				t.Errorf("%s is for %s, want %s", kind, have, purpose)
			}
			k := table.Find(s)
			if k.Run == nil {
				t.Errorf("nothing runs %s for %s", kind, purpose)
			}
			if purpose == document.ForShape && (k.Validate == nil || k.Validate(s) == nil) {
				t.Errorf("a %s that does not say what to do is not refused", kind)
			}
		}
	}
}
