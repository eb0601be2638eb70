//go:build slow

package host

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

func TestTrialLeavesTheInstalledSchedule(t *testing.T) {
	const secret, base = "AWS_SECRET_ACCESS_KEY", "state/schedules/prod:state/"
	f := newScheduleHost(t)
	f.host.Env = append(f.host.Env, "runtime_units="+f.path("etc"))
	s := theSchedule()
	s.Values[secret] = []byte("installed")
	f.scheduled(s)
	s.Values[secret], s.Rehearsal = []byte("new"), &Rehearsal{ProbeToken: "token"}

	_, err := f.host.TrySchedule(t.Context(), s) // the fake systemd runs no unit
	if d := diag.From(err); !errors.Is(err, ErrUnitFailed) || d[0].Code != diag.ScheduleUnitFailed || !strings.Contains(d[0].Detail, "did not start") {
		t.Errorf("a unit that does not start is reported as: %v", err)
	}
	have := f.schedules()[0]
	if !have.Sound() || have.Rehearsal != "" || !slices.Equal(have.Credentials, []string{secret}) {
		t.Errorf("the schedule is %+v", have)
	}
	if read(t, f.path(base+"files/values/"+secret)) != "installed" || exists(f.path(base+"trial")) {
		t.Error("the new value is still on the host")
	}
}
