package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/schema"
)

// judged judges one of plan's golden cases after a change.
func judged(t *testing.T, name string, change func(*status.Input)) *status.Report {
	t.Helper()
	cfg, st := plancase.Load(t, name)
	for i := range st.Repositories {
		for k := range st.Repositories[i].Backups {
			st.Repositories[i].Backups[k].OpenedAt = st.ObservedAt.Add(-time.Hour)
		}
	}
	in := status.Input{Config: cfg, State: st, Now: st.ObservedAt, Thresholds: status.Defaults()}
	if change != nil {
		change(&in)
	}
	r, err := status.Judge(in)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func host(in *status.Input, name string) *state.Host { return in.State.Host(name) }

func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		from    string
		change  func(*status.Input)
		verdict status.Verdict
		says    string // in a finding's text or remedy
	}{
		"fresh":                {"fresh", nil, status.Fine, ""},
		"drained":              {"drained-manager", nil, status.Attention, "is overdue"},
		"due":                  {"due", nil, status.Attention, "requeen apply"},
		"none ever":            {"none-ever", nil, status.Attention, "no verified backup"},
		"damaged":              {"damaged-newest", nil, status.Attention, "damaged"},
		"suspect":              {"suspect-newest", nil, status.Attention, "suspect"},
		"nobody looked":        {"all-unknown", func(in *status.Input) { in.Config.Backups = nil }, status.Attention, "No backups are configured"},
		"repository":           {"repository-unusable", nil, status.Unsure, "can't be used"},
		"stopped":              {"all-stopped", nil, status.Attention, "starts Docker or unlocks managers"},
		"locked":               {"all-locked", nil, status.Attention, "docker swarm unlock"},
		"orphaned":             {"all-orphaned", nil, status.Attention, "requeen can recover the swarm"},
		"one down":             {"three-one-down", nil, status.Attention, "degraded"},
		"split":                {"split", nil, status.Attention, "split"},
		"held by another's":    {"elsewhere-fenced", nil, status.Attention, "Only a plan for that cluster can release the host"},
		"split, epochs told":   {"split-epochs", nil, status.Attention, "Stop Docker on the managers of the older one: m1 and m3 (the first epoch)"},
		"two swarms":           {"two-swarms", nil, status.Attention, "more than one swarm ID"},
		"one machine twice":    {"one-machine-twice", nil, status.Attention, ""},
		"a manager undeclared": {"undeclared-manager", nil, status.Attention, "is not in the configuration"},
		"shape":                {"shape-labels", nil, status.Attention, "To run them: requeen apply"},
		"a run is at work":     {"run-in-progress", nil, status.Attention, "is active on m2"},
		"a run has stopped it": {"run-in-progress", nil, status.Attention, "Don't start Docker there now"},
		"a run left something": {"leftover-not-due", nil, status.Attention, "To finish it or clean it up: requeen apply"},
		"another cluster's run left something": {"leftover-not-due", func(in *status.Input) {
			for i := range in.State.Hosts {
				for k := range in.State.Hosts[i].Runs {
					in.State.Hosts[i].Runs[k].Cluster = "former"
				}
			}
		}, status.Attention, `It belongs to the cluster "former"`},
		"two managers": {"two-managers", nil, status.Attention, "even number"},
		"journal": {"fresh", func(in *status.Input) { in.Unfinished = []status.Run{{Digest: "sha256:x", Dir: "/j", BeganAt: in.Now}} }, status.Attention,
			"To finish it: requeen apply"},
		"journal of a run at work": {"fresh", func(in *status.Input) { in.Unfinished = []status.Run{{Dir: "/j", BeganAt: in.Now, Running: true}} }, status.Fine, "active on this machine"},
		"skew":                     {"fresh", func(in *status.Input) { host(in, "w1").ClockSkew = 2 * time.Minute }, status.Attention, "2 min ahead of"},
		"skew within":              {"fresh", func(in *status.Input) { host(in, "w1").ClockSkew = -59 * time.Second }, status.Fine, ""},
		"full disk": {"fresh", func(in *status.Input) {
			host(in, "m3").SwarmDir.FreeBytes, host(in, "m3").SwarmDir.TotalBytes = 1<<20, 1<<40
		}, status.Attention, "m3 has only 1024 KiB"},
		"a worker's disk": {"fresh", func(in *status.Input) { host(in, "w1").SwarmDir.FreeBytes = 1 }, status.Fine, ""},
		"certificate":     {"fresh", func(in *status.Input) { host(in, "m1").SwarmDir.CertificateExpiry = in.Now.Add(300 * time.Hour) }, status.Attention, "expires in 12 d"},
		"a worker is down for the swarm": {"fresh", func(in *status.Input) {
			for i := range in.State.Swarm.Nodes {
				if n := &in.State.Swarm.Nodes[i]; n.Role == "worker" {
					n.Status = "down"
				}
			}
		}, status.Attention, "reports w1 as down"},
		"an engine runs beside its disk": {"fresh", func(in *status.Input) {
			for i := range in.State.Swarm.Nodes {
				if n := &in.State.Swarm.Nodes[i]; n.Role == "worker" {
					n.Status = "down"
				}
			}
			host(in, "w1").Engine = state.Engine{Answered: state.Present, LocalNodeState: "inactive"}
			host(in, "w1").SwarmDir = state.SwarmDir{Problem: &state.Problem{Text: "its disk is not mounted", Remedy: "Mount it there."}}
		}, status.Attention, "Mount it there."},
		"a short-lived certificate is renewed late": {"fresh", func(in *status.Input) {
			in.State.Swarm.Settings = &state.SwarmSettings{CertExpiry: 30 * 24 * time.Hour}
			host(in, "m1").SwarmDir.CertificateExpiry = in.Now.Add(6 * 24 * time.Hour)
		}, status.Fine, ""},
		"a short-lived certificate": {"fresh", func(in *status.Input) {
			in.State.Swarm.Settings = &state.SwarmSettings{CertExpiry: 10 * time.Hour}
			for i := range in.State.Hosts {
				in.State.Hosts[i].SwarmDir.CertificateExpiry = in.Now.Add(3 * time.Hour)
			}
		}, status.Fine, ""},
		"expired":      {"fresh", func(in *status.Input) { host(in, "m1").SwarmDir.CertificateExpiry = in.Now.Add(-time.Hour) }, status.Attention, "expired 60 min ago"},
		"masked":       {"fresh", func(in *status.Input) { host(in, "w1").Service.FileState = "masked" }, status.Attention, "systemctl unmask docker.service"},
		"held":         {"fresh", func(in *status.Input) { host(in, "m2").Service.Holds = []string{"/x"} }, status.Attention, "as long as /x exists"},
		"set aside":    {"fresh", func(in *status.Input) { host(in, "m2").SetAsides = []state.SetAside{{Path: "/y", HasRaft: true}} }, status.Fine, "a whole cluster"},
		"lock":         {"lock-held", nil, status.Attention, "force-unlock"},
		"opened":       {"fresh", func(in *status.Input) { in.Thresholds.OpenedAge = time.Minute }, status.Attention, "last test-decrypted"},
		"never opened": {"fresh", func(in *status.Input) { in.State.Repositories[0].Backups[0].OpenedAt = time.Time{} }, status.Attention, "ever been test-decrypted"},
		"a worker without connection that is down": {"fresh", func(in *status.Input) {
			*host(in, "w1") = state.Host{Name: "w1", Address: "10.0.0.21", Target: "none"}
			in.State.Swarm.Nodes[3].Status = "down"
		}, status.Attention, "the swarm reports it as down"},
		"a worker without connection": {"fresh", func(in *status.Input) {
			*host(in, "w1") = state.Host{Name: "w1", Address: "10.0.0.21", Target: "none"}
		}, status.Fine, ""},
		"assumed dead, and back": {"fresh", func(in *status.Input) {
			in.Config.Recovery = &schema.Recovery{AssumeDead: []string{"m2"}}
		}, status.Attention, "from recovery { assume_dead }"},
	} {
		t.Run(name, func(t *testing.T) {
			r := judged(t, c.from, c.change)
			if r.Verdict != c.verdict {
				t.Errorf("%s, want %s: %+v", r.Verdict, c.verdict, r.Findings)
			}
			said := false
			for _, f := range r.Findings {
				said = said || strings.Contains(f.Text+" "+f.Remedy, c.says)
				if f.Text == "" || f.Severity == status.NeedsHand && f.Remedy == "" {
					t.Errorf("a finding says nothing, or not what to do: %+v", f)
				}
			}
			if c.says != "" && !said {
				t.Errorf("nothing says %q: %+v", c.says, r.Findings)
			}
		})
	}
}

// Of every case that plan knows a report can be made, and it is fine only
// where a plan has nothing to do.
func TestEveryCase(t *testing.T) {
	for _, name := range plancase.Names(t) {
		r := judged(t, name, nil)
		for _, b := range r.Backups {
			if b.Due && r.Verdict != status.Attention {
				t.Errorf("%s: a backup is due, and the verdict is %s", name, r.Verdict)
			}
		}
		if r.Verdict == status.Fine && r.Condition.Name != "healthy" {
			t.Errorf("%s: fine, and %s", name, r.Condition.Name)
		}
	}
}
