package simulator_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/simulator"
)

// A job repeats its killed restore after another machine has finished that restore. The newer writes stay.
// This is no script in testdata, since those also run on one machine, where the repetition is a new request.
func TestARetriedRestoreThatIsFinishedChangesNothing(t *testing.T) {
	run, err := simulate(t, func(r *simulator.Run) error {
		return r.Play(`
			hosts 1 1
			deploy shop files tied w1
			configure init
			wait 2h
			kill 5 POST /swarm/update
			apply -restore=1h -only=volume.shop_data
			clone
			wait 6m
			apply
			expect exit 0
			previous-clone
			requeen apply -auto-approve -approve=RQ135 -restore=1h -only=volume.shop_data
			expect exit 0
			expect output already finished`)
	})
	if err != nil {
		t.Errorf("%s\n%v", run.Log.String(), err)
	}
}
