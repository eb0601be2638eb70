package plan_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// lastingCause is what an engine's journal says after a start or an unlock has failed.
type lastingCause struct {
	words    string
	stack    []string
	isOfHost bool // no recovery removes it
}

const (
	badFreelist = "panic: invalid freelist page: 0, page type is unknown<00>"
	tasksFile   = "/var/lib/docker/swarm/worker/tasks.db"
	networkFile = "/var/lib/docker/network/files/local-kv.db"
)

var lastingCauses = map[string]lastingCause{
	"unknown":  {words: "failed to start daemon: something new", isOfHost: true},
	"tasks":    {words: badFreelist, stack: []string{"go.etcd.io/bbolt.Open", "github.com/moby/swarmkit/v2/node.(*Node).run"}},
	"networks": {words: badFreelist, stack: []string{"go.etcd.io/bbolt.Open", "github.com/docker/docker/libnetwork.New"}, isOfHost: true},
	"log":      {words: plantest.RolledBack},
	"objects":  {words: "panic: nil pointer dereference", stack: []string{"github.com/moby/swarmkit/v2/manager/orchestrator.nodeMatches"}},
}

// strikes has an engine end with the cause. One that was locked is started again by systemd.
func (c lastingCause) strikes(h *state.Host) {
	h.Service.LastWords, h.Service.Stack, h.Service.Databases = c.words, c.stack, []string{tasksFile, networkFile}
	if !h.Engine.Locked() {
		h.Service.ActiveState, h.Engine = "failed", state.Engine{Answered: state.Absent}
	}
}

// firstOn is the first step of a plan that starts, unlocks or replaces something on a node, nil without one.
func firstOn(p *document.Plan, node string) *document.Step {
	for i, s := range p.Steps {
		if (s.Node == node || slices.Contains(s.With, node)) && (s.Kind.StartsEngine() || s.Kind == document.Restore || s.Kind == document.Fence) {
			return &p.Steps[i]
		}
	}
	return nil
}

// TestOnlyALossNeedsApproval, and a file that somebody has moved since is not set aside.
func TestOnlyALossNeedsApproval(t *testing.T) {
	for name, want := range map[string]string{"tasks": tasksFile, "networks": networkFile} {
		cfg, st := plantest.PowerCut(1)
		lastingCauses[name].strikes(st.Host("m1"))
		p := plantest.Build(t, cfg, st)
		asks := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.EngineFileLost })
		if s := firstOn(p, "m1"); s == nil || s.SetAside["m1"] != want || asks != (name == "networks") {
			t.Errorf("%s: %+v, approval: %v", name, s, asks)
		}
		st.Host("m1").Service.Databases = nil
		if s := firstOn(plantest.Build(t, cfg, st), "m1"); s == nil || s.Kind != document.Start || len(s.SetAside) > 0 {
			t.Errorf("%s, moved by hand: %+v", name, s)
		}
	}
}

// TestAnUnknownCauseIsNoDeadEnd: the plan says what to type, and starts the engine once a file has changed.
func TestAnUnknownCauseIsNoDeadEnd(t *testing.T) {
	cfg, st := plantest.PowerCut(1)
	lastingCauses["unknown"].strikes(st.Host("m1"))
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "something new") {
		t.Errorf("%s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
	}
	st.Host("m1").Service.ChangedSince = true
	if s := firstOn(plantest.Build(t, cfg, st), "m1"); s == nil || s.Kind != document.Start {
		t.Errorf("after a change: %+v", s)
	}
}

// TestACertificateThatIsNotValidYetIsRenewed, unless it is the host's clock that is behind.
func TestACertificateThatIsNotValidYetIsRenewed(t *testing.T) {
	d := plantest.Emergency{Managers: []string{"stopped"}, Ahead: -1, Terms: plantest.Terms{Allow: plantest.Allowances()[15]}}.World()
	for days, want := range map[int]document.Rung{30: document.RungForce, -1: ""} {
		st := d.Observe()
		h := st.Host("m1")
		h.Service.ActiveState, h.SwarmDir.CertificateStart = "active", d.Now.AddDate(0, 0, days)
		h.Engine = state.Engine{Answered: state.Present, LocalNodeState: "error", SwarmError: "certificate (1 - m1) not valid before Monday"}
		if days < 0 {
			h.ClockSkew = d.Now.AddDate(0, 0, -30).Sub(d.Now)
		}
		if p := plantest.Build(t, d.Cfg, st); plantest.RungOf(p) != want {
			t.Errorf("valid in %d days: %s; %s", days, p.Summary, plantest.UnmetText(p))
		}
	}
}
