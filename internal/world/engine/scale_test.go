package engine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/requeen/requeen/internal/rules/health"
)

// living is a service that a swarm keeps: each update makes the spec before it the former
// one, to which docker service rollback leads.
type living struct {
	*replay
	specs []map[string]any // the former one and the present, then what was sent
}

func newLiving(t *testing.T, labels, mode, constraint string) *living {
	t.Helper()
	first := servicesAt(33, labels, mode, "").body
	if constraint != "" {
		first = strings.Replace(first, `"node.labels.zone==a"`, `"node.labels.zone==a", "`+constraint+`"`, 1)
	}
	return livingOf(t, first)
}

// livingOf is newLiving for the engine's whole answer to GET /services.
func livingOf(t *testing.T, first string) *living {
	t.Helper()
	var list []map[string]any
	if err := json.Unmarshal([]byte(first), &list); err != nil {
		t.Fatal(err)
	}
	service := list[1]
	l := &living{specs: []map[string]any{nil, service["Spec"].(map[string]any)}}
	answers := map[string]answer{"GET /services": {body: first}, "GET /tasks": {body: `[]`}, "GET /nodes": {body: `[]`}}
	answers["POST /services/s1/update"] = answer{body: `{}`, took: func(body string) {
		l.specs = append(l.specs, fields(t, body))
		service["PreviousSpec"], service["Spec"] = l.specs[len(l.specs)-2], l.specs[len(l.specs)-1]
		text, err := json.Marshal(list)
		if err != nil {
			t.Error(err)
		}
		answers["GET /services"] = answer{body: string(text)}
	}}
	l.replay = newReplay(t, "1.41", answers)
	return l
}

// inShort is what of a spec a rest changes.
func inShort(spec map[string]any) string {
	labels := spec["Labels"].(map[string]any)
	scale, _ := labels["io.requeen.scale"].(string)
	return fmt.Sprintf("%q %v %v", scale, spec["Mode"], at(spec, "TaskTemplate.Placement.Constraints"))
}

// TestQuiesceAndResume: the record comes in the very update that takes the tasks away, and
// goes only once they are back; nothing else of the spec changes.
func TestQuiesceAndResume(t *testing.T) {
	const zero, record = `"Replicated": {"Replicas": 0}`, `, "io.requeen.scale": "3"`
	const global, kept = `"Global": {}`, "node.id==io.requeen.quiesced"
	const runs, runsGlobal = `map[Replicated:map[Replicas:3]] [node.labels.zone==a]`, `map[Global:map[]] [node.labels.zone==a]`
	for name, test := range map[string]struct {
		labels, mode, constraint string
		resume                   bool
		want                     []string // what was sent: the record, the mode and the constraints
	}{
		"quiesce":                          {"", replicated, "", false, []string{`"3" map[Replicated:map[Replicas:0]] [node.labels.zone==a]`}},
		"quiesce again":                    {record, zero, "", false, nil},
		"quiesce what was scaled up since": {`, "io.requeen.scale": "9"`, replicated, "", false, []string{`"3" map[Replicated:map[Replicas:0]] [node.labels.zone==a]`}},
		"quiesce a global one":             {"", global, "", false, []string{`"global" map[Global:map[]] [node.labels.zone==a node.id==io.requeen.quiesced]`}},
		"resume":                           {record, zero, "", true, []string{`"3" ` + runs, `"" ` + runs, `"" ` + runs}},
		"resume what carries no record":    {"", zero, "", true, nil},
		"resume what was scaled up since":  {`, "io.requeen.scale": "9"`, replicated, "", true, []string{`"" ` + runs, `"" ` + runs}},
		"resume a global one":              {`, "io.requeen.scale": "global"`, global, kept, true, []string{`"global" ` + runsGlobal, `"" ` + runsGlobal, `"" ` + runsGlobal}},
		"resume what waits for its data":   {record + `, "io.requeen.scale-waits": "20250310T030001Z-5f0c9a"`, zero, "", true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLiving(t, test.labels, test.mode, test.constraint)
			var err error
			if test.resume {
				err = l.client().ResumeService(t.Context(), "web", "")
			} else {
				_, err = l.client().QuiesceService(t.Context(), "web", "")
			}
			if err != nil {
				t.Fatal(err)
			}
			var sent []string
			for _, spec := range l.specs[2:] {
				sent = append(sent, inShort(spec))
				if labels := spec["Labels"].(map[string]any); labels["com.docker.stack.namespace"] != "shop" {
					t.Errorf("labels are %v", labels)
				}
			}
			if d := cmp.Diff(test.want, sent); d != "" {
				t.Error(d)
			}
		})
	}
}

// TestRollbackAfterAResume: wherever a run is cut between two updates, a service that runs
// and leads back to its rest still carries the record by which the next plan finds it. After
// the last nothing leads there, also where an older release has left it so.
func TestRollbackAfterAResume(t *testing.T) {
	for _, mode := range []string{replicated, `"Global": {}`} {
		l := newLiving(t, "", mode, "")
		c := l.client()
		if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
			t.Fatal(err)
		}
		atRest := inShort(l.specs[2])
		if err := c.ResumeService(t.Context(), "web", ""); err != nil {
			t.Fatal(err)
		}
		for i := 3; i < len(l.specs); i++ {
			former, now := inShort(l.specs[i-1]), inShort(l.specs[i])
			if former == atRest && strings.HasPrefix(now, `""`) {
				t.Errorf("after update %d the service is %s, and docker service rollback makes it %s", i-1, now, former)
			}
		}
		last := len(l.specs) - 1
		if d := cmp.Diff(l.specs[1], l.specs[last]); d != "" {
			t.Errorf("the service is not what it was:\n%s", d)
		}
		if d := cmp.Diff(l.specs[last], l.specs[last-1]); d != "" {
			t.Errorf("docker service rollback leads to something else:\n%s", d)
		}
		l.specs = append(l.specs, l.specs[2]) // as an older release ends: at rest, then not
		l.answers["POST /services/s1/update"].took(mustJSON(t, l.specs[1]))
		before := len(l.specs)
		if scale, err := c.ServiceScale(t.Context(), "web"); err != nil || !scale.FormerAtRest {
			t.Errorf("%+v, %v", scale, err)
		}
		if err := c.ResumeService(t.Context(), "web", ""); err != nil || len(l.specs) != before+1 {
			t.Errorf("%d more updates, %v", len(l.specs)-before, err)
		}
		if scale, err := c.ServiceScale(t.Context(), "web"); err != nil || scale.FormerAtRest {
			t.Errorf("%+v, %v", scale, err)
		}
	}
}

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestQuiesceRefuses(t *testing.T) {
	r := newReplay(t, "1.41", map[string]answer{"GET /services": servicesAt(33, "", `"ReplicatedJob": {"TotalCompletions": 3}`, "")})
	if _, err := r.client().QuiesceService(t.Context(), "web", ""); err == nil || !strings.Contains(err.Error(), "is a job") {
		t.Errorf("a job: %v", err)
	}
	r = newReplay(t, "1.41", map[string]answer{"GET /services": servicesAt(33, `, "io.requeen.scale": "many"`, `"Replicated": {"Replicas": 0}`, "")})
	if err := r.client().ResumeService(t.Context(), "web", ""); err == nil || !strings.Contains(err.Error(), "is not a valid scale") {
		t.Errorf("a record that can't be read: %v", err)
	}
}

// A task that is being stopped may still write: only one that is over counts as gone. One
// that a node had which has died is "running" for a day, and writes to nothing, unless that
// node is the one whose data are meant.
func TestServiceScaleCountsWhatCanWrite(t *testing.T) {
	r := newReplay(t, "1.41", map[string]answer{"GET /services": servicesAt(33, `, "io.requeen.scale": "3"`, `"Replicated": {"Replicas": 0}`, ""),
		"GET /nodes": {body: `[{"ID": "n1", "Description": {"Hostname": "w1"}, "Status": {"State": "ready"}}, {"ID": "n2", "Description": {"Hostname": "w2"}, "Status": {"State": "down"}},
			{"ID": "n3", "Description": {"Hostname": "w3"}, "Status": {"State": "unknown"}}]`},
		"GET /tasks": {body: `[
		{"ID": "t1", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "remove", "Status": {"State": "running"}},
		{"ID": "t2", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "shutdown", "Status": {"State": "shutdown"}},
		{"ID": "t3", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "shutdown", "Status": {"State": "failed"}},
		{"ID": "t4", "ServiceID": "s1", "NodeID": "n2", "DesiredState": "shutdown", "Status": {"State": "running"}},
		{"ID": "t5", "ServiceID": "s1", "NodeID": "n3", "DesiredState": "shutdown", "Status": {"State": "running"}},
		{"ID": "t6", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "shutdown", "Status": {"State": "pending"}},
		{"ID": "t7", "ServiceID": "s1", "DesiredState": "running", "Status": {"State": "pending"}}]`}})
	for own, want := range map[string]int{"n1": 3, "n2": 4} {
		scale, err := r.client().ServiceScale(t.Context(), "web", own)
		if err != nil || scale.Alive != want || scale.Scale != "3" || scale.Replicas != 0 {
			t.Errorf("with the data on %s: %+v, %v", own, scale, err)
		}
		if gone := strings.Join(scale.Gone, " "); gone != "w2" && own == "n1" || gone != "" && own == "n2" {
			t.Errorf("with the data on %s the tasks on %q are told", own, gone)
		}
	}
}

// A manager's own count of a service's running tasks has those of dead nodes among them, and
// those that are being stopped.
func TestServiceScaleCountsWhatRuns(t *testing.T) {
	r := newReplay(t, "1.41", map[string]answer{"GET /services": servicesAt(33, "", replicated, ""), // which says that 3 of 3 run
		"GET /nodes": {body: `[{"ID": "n1", "Description": {"Hostname": "w1"}, "Status": {"State": "ready"}}, {"ID": "n2", "Description": {"Hostname": "w2"}, "Status": {"State": "down"}}]`},
		"GET /tasks": {body: `[
		{"ID": "t1", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "running", "Status": {"State": "running"}},
		{"ID": "t2", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "running", "Status": {"State": "starting"}},
		{"ID": "t3", "ServiceID": "s1", "NodeID": "n1", "DesiredState": "shutdown", "Status": {"State": "running"}},
		{"ID": "t4", "ServiceID": "s1", "NodeID": "n2", "DesiredState": "shutdown", "Status": {"State": "running"}},
		{"ID": "t5", "ServiceID": "s1", "NodeID": "n2", "DesiredState": "running", "Status": {"State": "running"}},
		{"ID": "t6", "ServiceID": "s1", "DesiredState": "running", "Status": {"State": "pending", "Err": "no suitable node (1 node not available for new tasks)"}}]`}})
	scale, err := r.client().ServiceScale(t.Context(), "web")
	if err != nil {
		t.Fatal(err)
	}
	if f := health.JudgeService(scale.Observed, "web"); f.Running != 1 || f.Wanted <= 1 {
		t.Errorf("%+v", f)
	}
}

// TestLabelsAreReplacedAtRest: a pipeline sets all labels of a service and leaves its scale alone while
// requeen keeps the service at rest. It gets its tasks back all the same.
func TestLabelsAreReplacedAtRest(t *testing.T) {
	for name, test := range map[string]struct {
		updates int // of the pipeline
		back    func(*testing.T, *Client) error
	}{
		"once, and the run has died": {1, func(t *testing.T, c *Client) error { return c.ResumeService(t.Context(), "web", "") }},
		"twice":                      {2, func(t *testing.T, c *Client) error { return c.ResumeService(t.Context(), "web", "3") }},
		"in a restore":               {2, func(t *testing.T, c *Client) error { return c.ReleaseService(t.Context(), "web", "3", "", "r1") }},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLiving(t, "", replicated, "")
			c := l.client()
			if scale, err := c.QuiesceService(t.Context(), "web", ""); err != nil || scale != "3" {
				t.Fatalf("the scale was %q, %v", scale, err)
			}
			for range test.updates {
				replaced := fields(t, mustJSON(t, l.specs[len(l.specs)-1]))
				replaced["Labels"] = map[string]any{"com.docker.stack.namespace": "shop"}
				l.answers["POST /services/s1/update"].took(mustJSON(t, replaced))
			}
			if err := test.back(t, c); err != nil {
				t.Fatal(err)
			}
			last := len(l.specs) - 1
			if d := cmp.Diff(l.specs[1], l.specs[last]); d != "" {
				t.Errorf("the service is not what it was:\n%s", d)
			}
			if d := cmp.Diff(l.specs[last], l.specs[last-1]); d != "" {
				t.Errorf("docker service rollback leads to something else:\n%s", d)
			}
		})
	}
}
