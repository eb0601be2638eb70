package walchain

import (
	"testing"
	"time"
)

func TestForkedStreamContinuesOnlyBackupsOfItsOwnBranch(t *testing.T) {
	forked := stream("b", 0, nil, batch(0, 60, 25), batch(60, 80, 30))
	forked.ForkedAt = minute(20)
	early, accepted := base("early", 20, 3), base("accepted", 60, 19)
	accepted.RecordedAt = minute(20)
	a := Archive{Streams: []Stream{stream("a", 0, nil, batch(0, 20, 5), batch(20, 40, 10)), forked}, Bases: []Base{early}}
	if r, _ := a.RouteTo(early, time.Time{}); r.Stream().ID != "a" || a.UndecidedFork(early) == nil {
		t.Errorf("the early backup leads to %s, and the undecided fork is %v", r.To, a.UndecidedFork(early))
	}
	a.Bases = append(a.Bases, accepted)
	if a.HasGap() || a.UndecidedFork(accepted) != nil {
		t.Errorf("after an acceptance the gap is %v, and the undecided fork %v", a.HasGap(), a.UndecidedFork(accepted))
	}
}
