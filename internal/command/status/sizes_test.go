package status

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// status -watch observes every few seconds, and must not list a whole bucket each time.
func TestRepositorySizesServeForAnHour(t *testing.T) {
	now, sizes, measured := time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC), &repositorySizeCache{}, &state.Usage{}
	if !sizes.isMeasurementDue(now) {
		t.Fatal("the first round does not measure")
	}
	sizes.syncWithObservation(&state.State{Repositories: []state.Repository{{Name: "nas", Usage: measured}}}, now)
	later := &state.State{Repositories: []state.Repository{{Name: "nas"}}}
	sizes.syncWithObservation(later, now.Add(time.Minute))
	if later.Repositories[0].Usage != measured || sizes.isMeasurementDue(now.Add(59*time.Minute)) || !sizes.isMeasurementDue(now.Add(time.Hour)) {
		t.Errorf("a later round has %+v, measured at %s", later.Repositories[0].Usage, sizes.measuredAt)
	}
}
