package restore_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// onManager is a swarm of three managers in which a database runs on m2, with a volume there that nothing ties it to.
// Its newest backup is of some time ago.
func onManager(t *testing.T, age time.Duration) plan.Input {
	t.Helper()
	in := plantest.Database(t, 7, plantest.MadeWith(age))
	in.State = plantest.Observed(3)
	plantest.Keep(in.State, plantest.MadeWith(age))
	in.Config.Backups[0].Data[0].Node, in.Config.Backups[0].Data[0].Quiesce = "m2", []string{"db"}
	db := postgresOn("m2")
	db.Name, db.Volumes, db.OwnVolumes = "db", []string{"pgdata"}, []string{"pgdata"}
	in.State.Swarm.Services = []state.ServiceScale{db}
	in.State.Host("m2").Volumes = []state.Volume{{Name: "pgdata", Looked: state.Present, Driver: "local", Mountpoint: "/var/lib/docker/volumes/pgdata/_data"}}
	plantest.Member(in.State, "m2").RunningTasks, plantest.Member(in.State, "m3").RunningTasks = 1, 2
	return in
}

// TestNoServiceIsStoppedThatCantStartAgain: m2 is paused, and its database runs on. A nightly backup scales it to 0 and lets it
// start on m2 alone, which accepts no task. It is down until somebody lets m2 take tasks again, and the plan does not say so.
func TestNoServiceIsStoppedThatCantStartAgain(t *testing.T) {
	in := onManager(t, 26*time.Hour)
	in.Config.Nodes[1].Availability, plantest.Member(in.State, "m2").Availability = schema.AvailabilityPause, schema.AvailabilityPause
	p := plantest.Built(t, in.Config, in.State)
	told := regexp.MustCompile(`(?s)\bdb\b.*(paused|accepts no task)|(paused|accepts no task).*\bdb\b`)
	if slices.Contains(plantest.KindsOf(p), document.Quiesce) &&
		!slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return told.MatchString(h.Text) }) &&
		!slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return told.MatchString(u.Reason) }) {
		t.Errorf("db is scaled to 0 and can't start on m2 again, of which nothing is said:\n%s\n%+v", plantest.InLines(p), p.Hazards)
	}
}
