package plantest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// HeldContainer returns a running container of a backup, which is an application of its own.
func HeldContainer(name, node string, mounts []state.DataMount) state.BackupContainer {
	return state.BackupContainer{Name: name, Node: node, NodeID: IDOf(node), Machine: "lost", Origin: "first " + name, Application: name, Image: "app:1", Mounts: mounts, Running: true}
}

// ToldBy are the hazards of some codes, with what to do about them.
func ToldBy(p *document.Plan, codes ...string) (text string) {
	for _, h := range p.Hazards {
		if slices.Contains(codes, h.Code) {
			text += h.Text + " " + h.Remedy + "\n"
		}
	}
	return text
}

func BindMounts(paths ...string) []state.DataMount {
	return lists.Map(paths, func(p string) state.DataMount { return state.DataMount{Type: state.MountBind, Source: p} })
}

// Brought lists what the steps of a plan bring back, and where.
func Brought(p *document.Plan) string {
	var list []string
	for _, s := range StepsWithoutUndo(p) {
		text := string(s.Kind)
		switch {
		case s.RestoresSource():
			text = fmt.Sprintf("%s.%s on %s", s.DataRestore.Kind, s.DataRestore.Name, s.Node)
			if s.Kind == document.LoadImage {
				text = "image"
			}
			if s.DataRestore.Replace {
				text += " replacing"
			}
		case s.Kind == document.CreateObjects && s.Objects.Objects[0].Home != "":
			text += " at home"
		}
		list = append(list, text)
	}
	return strings.Join(list, ", ")
}

// StepsWithoutUndo returns a plan's steps, except those of the backup that undoes its restore.
func StepsWithoutUndo(p *document.Plan) []document.Step {
	return slices.DeleteFunc(slices.Clone(p.Steps), document.Step.IsForUndo)
}

func HeldObject(kind, id, name string, fields ...string) state.Spec {
	s := state.Spec{Kind: kind, ID: id, Name: name, Fields: map[string]state.SpecField{"labels." + state.StackLabel: {Value: "shop"}}}
	for _, f := range fields {
		path, value, _ := strings.Cut(f, "=")
		s.Fields[path] = state.SpecField{Value: value}
	}
	return s
}

// Shop is a stack as a backup holds it.
func Shop() []state.Spec {
	web := HeldObject("service", "v1", "shop_web", "image=nginx:1@sha256:aa", "replicas=3", "mode=replicated")
	web.Needs, web.Ports = []string{"network.shop_net", "secret.shop_key"}, []string{"8080/tcp"}
	net := HeldObject("network", "n1", "shop_net", "driver=overlay")
	net.Subnets = []string{"10.0.3.0/24"}
	key := HeldObject("secret", "s1", "shop_key")
	key.Fields["data"] = state.SpecField{SHA256: "v"}
	other := HeldObject("secret", "s2", "db_password")
	delete(other.Fields, "labels."+state.StackLabel)
	return []state.Spec{net, key, other, web}
}

func AlsoNode(list []state.Spec) []state.Spec {
	return append(list, state.Spec{Kind: "node", ID: "w1id", Name: "w1", Drivers: []string{"network overlay"}, Fields: map[string]state.SpecField{"role": {Value: "worker"}}})
}

// Given is the input of a case that stands in no file.
func Given(t *testing.T, g Golden) plan.Input {
	t.Helper()
	return plan.Input{Config: LoadText(t, g.Config), State: g.State, Now: g.State.ObservedAt, ToolVersion: "0.1.0", Restore: g.Restore, Only: g.Only, Exclude: g.Exclude}
}

// InLines is a plan in one line a step, hazard and unmet goal.
func InLines(p *document.Plan) string {
	var lines []string
	for _, s := range p.Steps {
		names := []string{}
		if s.Objects != nil {
			for _, o := range s.Objects.Objects {
				names = append(names, strings.TrimSuffix(o.Name+" as "+o.As, " as "))
			}
			lines = append(lines, fmt.Sprintf("%s %s %s %s", s.Kind, s.Objects.Kind, strings.Join(names, ","), s.Risk))
			continue
		}
		lines = append(lines, string(s.Kind))
	}
	for _, h := range p.Hazards {
		if h.Code == diag.NotAsItWas || h.Code == diag.ServiceReplaced {
			lines = append(lines, h.Code+" "+h.Text)
		}
	}
	for _, u := range p.Unmet {
		lines = append(lines, u.Code+" "+u.Reason+" "+u.Remedy)
	}
	return strings.Join(lines, "\n")
}

// NodeSpecs is what a living swarm holds of its nodes.
func NodeSpecs(nodes []state.SwarmNode) (list []state.Spec) {
	for _, n := range nodes {
		s := state.Spec{Kind: "node", ID: n.ID, Name: n.Hostname, Drivers: []string{"network overlay"},
			Fields: map[string]state.SpecField{"role": {Value: n.Role}, "availability": {Value: n.Availability}}}
		for key, value := range n.Labels {
			s.Fields["labels."+key] = state.SpecField{Value: value}
		}
		list = append(list, s)
	}
	return list
}

// WithFound returns a backup of applications that holds sources, each written as "volume.pg w1".
func WithFound(st *state.State, age time.Duration, sources ...string) state.Backup {
	b := HeldData(age)
	b.Data = nil
	for _, source := range sources {
		id, node, _ := strings.Cut(source, " ")
		kind, name, _ := strings.Cut(id, ".")
		d := state.BackupData{Kind: kind, Name: name, Node: node, NodeID: IDOf(node), Found: true, Files: 5, Machine: "lost", Object: state.DataArchive(kind, name)}
		b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
	}
	for _, n := range st.Hosts {
		b.Nodes = append(b.Nodes, state.BackupNode{Name: n.Name, NodeID: IDOf(n.Name), Hostname: n.Name})
	}
	return b
}

// Protected plans a case whose block has applications, and the lines given.
func Protected(t *testing.T, g Golden, lines string) *document.Plan {
	t.Helper()
	g.Config = strings.Replace(g.Config, "  swarm {", lines+"  applications {}\n  swarm {", 1)
	p, err := plan.Build(Given(t, g))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func DbService(constraints ...string) state.Application {
	return state.Application{Name: "db", Mode: state.ModeReplicated, Replicas: 1, Constraints: constraints,
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "pg"}}, Tasks: []state.PlannedTask{{Slot: 1}}}
}

// ReplacedWorker is a swarm whose database waits for w1, which is an empty host now.
func ReplacedWorker(edit func(*state.State)) Golden {
	return Of("replaced", "", func(st *state.State) {
		WipedHost(st, "w1")
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		st.Swarm.Applications = []state.Application{DbService("node.id==" + IDOf("w1"))}
		Keep(st, WithFound(st, time.Hour, "volume.pg w1"))
		if edit != nil {
			edit(st)
		}
	}).With(Ruled(3, AllRungs, ""))
}

// BadRelease is the stack shop on w1 after a release: its tag was built again, shop_web has another spec, and
// shop_worker is new. The service blog is its neighbour.
func BadRelease(t *testing.T, only, exclude string, edit func(*plan.Input)) *document.Plan {
	t.Helper()
	g := HeldCase("rollback", "", strings.Fields(only), func(st *state.State, b *state.Backup) {
		st.Swarm.Services, b.Data = nil, nil
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		st.Host("w1").Storage = &state.Storage{
			Volumes: []state.LocalVolume{{Name: "blog"}, {Name: "shop_files"}},
			Images:  []state.LocalImage{{ID: "sha256:new", Tags: []string{"shop:1"}}},
			Containers: []state.LocalContainer{{Name: "shop_web.1", Service: "shop_web", Stack: "shop", Running: true, Image: "shop:1", ImageID: "sha256:new",
				Mounts: []state.DataMount{{Type: state.MountVolume, Source: "shop_files"}}}},
		}
		for _, d := range []state.BackupData{{Kind: "volume", Name: "shop_files", Application: "shop"}, {Kind: "volume", Name: "blog", Application: "blog"},
			{Kind: "image", Name: "shop:1", Application: "shop", Image: &state.BackupImage{Reference: "shop:1", ID: "sha256:old"}}} {
			d.Node, d.Found, d.Files, d.Object = "w1", true, 5, state.DataArchive(d.Kind, d.Name)
			b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
		}
	})
	g.Exclude, g.Config = strings.Fields(exclude), strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
	in := Given(t, g)
	tasks := []state.PlannedTask{{Slot: 1, NodeID: Member(in.State, "w1").ID, Running: true}}
	service := func(name, stack, image, volume, replicas string) state.Spec {
		s := HeldObject("service", name, name, "image="+image, "replicas="+replicas, "mode=replicated", "labels."+state.StackLabel+"="+stack)
		s.Volumes, s.Tasks, s.Constraints = strings.Fields(volume), tasks, []string{"node.hostname==w1"}
		return s
	}
	blog := service("blog", "", "blog@sha256:aa", "blog", "1")
	live := []state.Spec{blog, service("shop_web", "shop", "shop:1", "shop_files", "2"), service("shop_worker", "shop", "shop:1", "", "1")}
	for _, s := range live {
		a := state.Application{Name: s.Name, Stack: s.Stack(), Mode: state.ModeReplicated, Replicas: 1, Image: s.Fields["image"].Value, Tasks: tasks, Constraints: s.Constraints}
		for _, v := range s.Volumes {
			a.Mounts = append(a.Mounts, state.DataMount{Type: state.MountVolume, Source: v})
		}
		in.State.Swarm.Applications = append(in.State.Swarm.Applications, a)
	}
	r := in.State.Repositories[0]
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: []state.Spec{blog, service("shop_web", "shop", "shop:1", "shop_files", "1")},
		Live: append(live, NodeSpecs(in.State.Swarm.Nodes)...)}}
	if edit != nil {
		edit(&in)
	}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// AllWords returns every sentence of a plan.
func AllWords(p *document.Plan) string {
	texts := []string{p.Summary, InLines(p)}
	for _, s := range p.Steps {
		texts = append(texts, s.Reason)
	}
	for _, h := range p.Hazards {
		texts = append(texts, h.Code+" "+h.Text+" "+h.Remedy)
	}
	return strings.Join(texts, "\n")
}

// RunningOn returns a replicated service with a running task on each of the nodes.
func RunningOn(name string, nodes ...string) state.Application {
	a := state.Application{Name: name, Mode: state.ModeReplicated, Replicas: uint64(len(nodes))}
	for i, node := range nodes {
		a.Tasks = append(a.Tasks, state.PlannedTask{ID: fmt.Sprint("t", i+1), Slot: i + 1, NodeID: IDOf(node), Running: true})
	}
	return a
}
