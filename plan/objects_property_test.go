package plan_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// drawObjects draws what a swarm may hold: all that a service needs is there, no port is taken twice, and no address.
func drawObjects(t *rapid.T, who string) (list []state.Spec) {
	parts, subnets, ports := []string{}, map[string]bool{}, map[string]bool{}
	pick := func(label string, taken map[string]bool, from ...string) []string {
		one := rapid.SampledFrom(append(from, "")).Draw(t, label)
		if one == "" || taken[one] {
			return nil
		}
		taken[one] = true
		return []string{one}
	}
	for _, name := range []string{"front", "back"} {
		if oneOf(t, 4, who+" lacks "+name) {
			continue
		}
		n := plantest.HeldObject("network", who+name, name, "driver=overlay")
		n.Subnets = append(pick("IPv4", subnets, "10.0.0.0/24", "10.0.1.0/24", "10.0.2.0/24", "10.9.0.0/24"), pick("IPv6", subnets, "fd00:1::/64", "fd00:2::/64")...)
		if len(n.Subnets) == 0 || !strings.HasPrefix(n.Subnets[0], "10.") {
			continue // each has one of IPv4
		}
		list, parts = append(list, n), append(parts, n.Part())
	}
	for _, name := range []string{"key", "token"} {
		if !oneOf(t, 4, who+" lacks "+name) {
			k := plantest.HeldObject("secret", who+name, name)
			k.Fields["data"] = state.SpecField{SHA256: rapid.SampledFrom([]string{"old", "new"}).Draw(t, "value")}
			list, parts = append(list, k), append(parts, k.Part())
		}
	}
	for i, name := range []string{"web", "api", "db"} {
		if oneOf(t, 4, who+" lacks "+name) {
			continue
		}
		s := plantest.HeldObject("service", who+name, name, "mode=replicated", "replicas=1", "image=a@sha256:aa")
		for _, part := range parts {
			if rapid.Bool().Draw(t, name+" needs "+part) {
				s.Needs = append(s.Needs, part)
			}
		}
		s.Ports = pick("port", ports, "80/tcp", "81/tcp", "30000/tcp")
		s.HostPorts = pick("port of its node", ports, "80/tcp", "81/tcp")
		if name == "db" { // a port of which the swarm chooses
			s.ChosenPorts = []string{"30000/tcp"}
			if ports["30000/tcp"] {
				s.ChosenPorts[0] = "30001/tcp"
			}
		}
		s.Version = uint64(i + 7)
		list = append(list, inFields(s))
	}
	return list
}

// inFields writes what a service needs and publishes into the fields by which services are compared.
func inFields(s state.Spec) state.Spec {
	s.Fields["needs"], s.Fields["ports"] = state.SpecField{Value: fmt.Sprint(s.Needs)}, state.SpecField{Value: fmt.Sprint(s.Ports, s.HostPorts, len(s.ChosenPorts))}
	return s
}

// swarmModel refuses what a swarm does, and what would never start in it.
type swarmModel struct{ live []state.Spec }

func (m *swarmModel) find(kind, name string) int {
	return slices.IndexFunc(m.live, func(s state.Spec) bool { return s.Kind == kind && strings.EqualFold(s.Name, name) })
}

func (m *swarmModel) does(step *document.Step, held []state.Spec) error {
	objects := slices.Clone(step.Objects.Objects)
	of := func(o document.ObjectBack) state.Spec {
		return held[slices.IndexFunc(held, func(s state.Spec) bool { return s.ID == o.ID })]
	}
	slices.SortStableFunc(objects, func(a, b document.ObjectBack) int { // what the swarm chooses comes last
		return cmp.Compare(len(of(a).ChosenPorts), len(of(b).ChosenPorts))
	})
	for _, o := range objects {
		s := of(o)
		s.ID = "new" + s.ID
		at := m.find(s.Kind, s.Name)
		if (at >= 0) != (step.Kind == document.UpdateService) || at >= 0 && m.live[at].Version != o.Version {
			return fmt.Errorf("%s %s: there is %v", step.Kind, s.Part(), m.live)
		}
		if at >= 0 {
			s.ChosenPorts = m.live[at].ChosenPorts // which it keeps
			m.live = slices.Delete(slices.Clone(m.live), at, at+1)
		}
		var err error
		switch s.Kind {
		case "network":
			s, err = m.network(s, o)
		case "service":
			s, err = m.service(s)
		}
		if err != nil {
			return err
		}
		m.live = append(m.live, s)
	}
	return nil
}

func (m *swarmModel) network(s state.Spec, o document.ObjectBack) (state.Spec, error) {
	free := func(subnet string) bool {
		return !slices.ContainsFunc(m.live, func(n state.Spec) bool {
			return slices.ContainsFunc(n.Subnets, func(theirs string) bool { return netip.MustParsePrefix(subnet).Overlaps(netip.MustParsePrefix(theirs)) })
		})
	}
	if len(o.Subnets) > 0 && len(o.Subnets) != len(s.Subnets) || o.OtherSubnet && len(s.Subnets) != 1 {
		return s, fmt.Errorf("%s has lost a subnet: %v of %v", s.Part(), o.Subnets, s.Subnets)
	}
	if len(o.Subnets) > 0 {
		s.Subnets = o.Subnets
	}
	for i := 0; o.OtherSubnet; i++ {
		if s.Subnets = []string{fmt.Sprintf("10.0.%d.0/24", i)}; free(s.Subnets[0]) {
			break
		}
	}
	if taken := slices.IndexFunc(s.Subnets, func(subnet string) bool { return !free(subnet) }); taken >= 0 {
		return s, fmt.Errorf("%s never gets addresses: %s is taken", s.Part(), s.Subnets[taken])
	}
	return s, nil
}

func (m *swarmModel) service(s state.Spec) (state.Spec, error) {
	for _, need := range s.Needs {
		if kind, name, _ := strings.Cut(need, "."); m.find(kind, name) < 0 {
			return s, fmt.Errorf("%s needs %s, which is not there", s.Part(), need)
		}
	}
	var everywhere, onNodes []string
	for _, o := range m.live {
		everywhere, onNodes = append(everywhere, slices.Concat(o.Ports, o.ChosenPorts)...), append(onNodes, o.HostPorts...)
	}
	for _, port := range slices.Concat(s.Ports, s.HostPorts) {
		if slices.Contains(everywhere, port) || slices.Contains(s.Ports, port) && slices.Contains(onNodes, port) {
			return s, fmt.Errorf("%s publishes %s, which is taken", s.Part(), port)
		}
	}
	if len(s.ChosenPorts) > 0 && slices.Contains(slices.Concat(everywhere, onNodes, s.Ports), s.ChosenPorts[0]) {
		for i := 30000; ; i++ {
			if s.ChosenPorts = []string{fmt.Sprintf("%d/tcp", i)}; !slices.Contains(slices.Concat(everywhere, onNodes, s.Ports), s.ChosenPorts[0]) {
				break
			}
		}
	}
	return s, nil
}

// TestPlansOfObjectsCanBeCarriedOut: whatever was deleted, changed and made since the backup, a plan either says what
// is in its way and has no steps, or a swarm takes each of them, and the next plan has none.
func TestPlansOfObjectsCanBeCarriedOut(t *testing.T) {
	only := map[string][]string{"missing": {"missing"}, "stack": {"stack.shop"}, "services": {"service.*"}, "two": {"service.web", "network.back"}}
	base := plantest.Given(t, plantest.HeldCase("objects", "", []string{"missing"}, nil))
	r := base.State.Repositories[0]
	carriedOut := 0
	seed.Check(t, func(t *rapid.T) {
		held, m := drawObjects(t, "old"), swarmModel{live: drawObjects(t, "now")}
		in := base
		in.Only = only[rapid.SampledFrom([]string{"missing", "stack", "services", "two"}).Draw(t, "only")]
		build := func() *document.Plan {
			st := *base.State
			st.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: held, Live: plantest.AlsoNode(slices.Clone(m.live))}}
			in.State = &st
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			return p
		}
		p := build()
		if len(p.Unmet) > 0 {
			if len(p.Steps) > 0 {
				t.Fatalf("it has steps, and says what is in their way:\n%s", plantest.InLines(p))
			}
			return
		}
		for i := range p.Steps {
			if err := m.does(&p.Steps[i], held); err != nil {
				t.Fatalf("step %d: %v\n%s", i+1, err, plantest.InLines(p))
			}
		}
		if again := build(); len(again.Steps)+len(again.Unmet) > 0 {
			t.Fatalf("it was carried out:\n%s\nand the next one is not empty:\n%s", plantest.InLines(p), plantest.InLines(again))
		}
		if len(p.Steps) > 0 {
			carriedOut++
		}
	})
	if carriedOut < 10 {
		t.Errorf("only %d plans had steps", carriedOut)
	}
}
