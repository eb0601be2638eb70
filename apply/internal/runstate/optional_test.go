package runstate_test

import (
	"reflect"
	"testing"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// A stand-in in the real world would drop a feature in silence, and one in the fake would keep the fault tests from the real path.
func TestTheWorldHasEveryOptionalPort(t *testing.T) {
	fake, actual := applytest.New(1).Process().Ports(), effects.New(reach.Options{}).Ports()
	actual.Observer, actual.Clock, actual.Sink = fake.Observer, fake.Clock, fake.Sink // the command adds these
	// Only the simulator models reboots. Without this port a maintenance is refused, so no test can skip one unnoticed.
	fake.Maintainer = actual.Maintainer
	// Likewise for stored WAL, which only the lab has.
	fake.WALKeeper = actual.WALKeeper
	standIn := reflect.TypeOf(runstate.OptionalPortsWithFallbacks(ports.Ports{}).DiskSyncer)
	for name, world := range map[string]ports.Ports{"effects": actual, "applytest": fake} {
		for _, all := range []reflect.Value{reflect.ValueOf(world), reflect.ValueOf(runstate.OptionalPortsWithFallbacks(world))} {
			for field, port := range all.Fields() {
				isOfCommand := field.Name == "EngineObserver" || field.Name == "StorageObserver"
				if port.IsNil() || port.Elem().Type() == standIn && !isOfCommand {
					t.Errorf("%s lacks the port %s", name, field.Name)
				}
			}
		}
	}
}
