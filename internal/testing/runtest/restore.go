package runtest

import (
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// BringsBack is a plan that brings a stack back.
func BringsBack(w *applytest.World) *document.Plan {
	p := ThePlan(w)
	p.Steps = nil
	for i, o := range []document.ObjectsBack{
		{Kind: "network", Objects: []document.ObjectBack{{Name: "backend", ID: "n1"}}},
		{Kind: "secret", Objects: []document.ObjectBack{{Name: "a", ID: "s1"}, {Name: "b", ID: "s2"}, {Name: "c", ID: "s3"}}},
		{Kind: "service", Objects: []document.ObjectBack{{Name: "web", ID: "v1"}}},
	} {
		o.Backup = "20260301T000000Z-000001"
		p.Steps = append(p.Steps, document.Step{ID: i + 1, Kind: document.CreateObjects, Node: "m1", NodeID: "node1", Repository: "offsite", Objects: &o,
			Reason: "because", Risk: document.Safe, Margin: document.Margin{Managers: 3, Up: 3, Quorum: 2, Spare: 1}, TimeoutSeconds: 600})
	}
	return p
}

// SecondRequest is a request of another plan.
func SecondRequest(p *document.Plan, dir string) apply.Request {
	q := Request(p, dir)
	q.Digest = "sha256:" + strings.Repeat("cd", 32)
	return q
}

// WithPlaces is a swarm in which two services use data of two nodes.
func WithPlaces() *applytest.World {
	w := applytest.New(3)
	w.Places = map[string]*applytest.Place{"m1 volume.pgdata": {Holds: "now"}, "m2 directory.etc": {}}
	w.Apps = map[string]*applytest.App{"db": {Uses: "m1 volume.pgdata", Scale: 2}, "proxy": {Uses: "m2 directory.etc", Scale: 1}}
	w.AddBackupOf("offsite", "state", "20260228T030000Z-bbbbbb", "m1 volume.pgdata", "m2 directory.etc")
	return w
}

// RestorePlan restores both as one application, as package plan makes it.
func RestorePlan(w *applytest.World, replace bool) *document.Plan {
	st := w.State()
	p := &document.Plan{FormatVersion: 1, Cluster: applytest.ClusterName, SwarmID: applytest.SwarmID, PlannedAt: st.ObservedAt, Summary: "data",
		Expires: st.ObservedAt.Add(time.Hour), Fingerprint: document.Fingerprint{SwarmID: applytest.SwarmID}}
	for _, n := range st.Swarm.Nodes {
		p.Fingerprint.Managers = append(p.Fingerprint.Managers, document.ManagerPrint{NodeID: n.ID, Name: n.Hostname, Reachable: true})
	}
	for _, name := range []string{"m1", "m2"} {
		h := st.Host(name)
		p.Fingerprint.Hosts = append(p.Fingerprint.Hosts, document.HostPrint{Name: name, MachineID: h.MachineID, HostKey: h.HostKey, NodeID: h.SwarmDir.NodeID, ClusterID: applytest.SwarmID})
	}
	add := func(k document.Kind, node, repository string, r document.DataRestore) {
		r.ID, r.Backup, r.Replace = "20260301T030000Z-aaaaaa", "20260228T030000Z-bbbbbb", replace
		p.Steps = append(p.Steps, document.Step{ID: len(p.Steps) + 1, Kind: k, Node: node, Repository: repository, Reason: "because", Risk: document.Safe,
			Margin: document.Margin{Managers: 3, Up: 3, Quorum: 2}, TimeoutSeconds: 300, DataRestore: &r})
	}
	add(document.Quiesce, "m1", "", document.DataRestore{Services: []string{"db", "gone", "proxy"}})
	add(document.RestoreVolume, "m1", "offsite", document.DataRestore{Kind: "volume", Name: "pgdata", Volume: "pgdata", Services: []string{"db"}})
	add(document.RestoreVolume, "m2", "offsite", document.DataRestore{Kind: "directory", Name: "etc", Path: "/etc/app", Services: []string{"proxy"}})
	add(document.Resume, "m1", "", document.DataRestore{Services: []string{"db", "gone", "proxy"}})
	p.Steps[1].Origin, p.Steps[2].Origin = &document.Origin{Application: "shop"}, &document.Origin{Application: "shop"}
	return p
}

// RestoreEnds tells what is not as it must be when both are restored.
func RestoreEnds(w *applytest.World) (wrong []string) {
	const backup = "20260228T030000Z-bbbbbb"
	for name, p := range w.Places {
		if p.Holds != backup {
			wrong = append(wrong, fmt.Sprintf("%s holds %q", name, p.Holds))
		}
	}
	if asides := w.Places["m1 volume.pgdata"].Asides; len(asides) != 1 || asides[0] != "now" {
		wrong = append(wrong, fmt.Sprintf("set aside are %q", asides))
	}
	for name, scale := range map[string]int{"db": 2, "proxy": 1} {
		if a := w.Apps[name]; a.Scale != scale || a.Waits != "" {
			wrong = append(wrong, fmt.Sprintf("%s has the scale %d and waits for %q", name, a.Scale, a.Waits))
		}
	}
	if w.Restores() != 2 {
		wrong = append(wrong, fmt.Sprintf("%d archives were unpacked", w.Restores()))
	}
	return wrong
}
