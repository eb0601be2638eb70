package shape_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// team is a swarm of three managers and two workers whose backup finds the applications, as that of init does. Its services
// and tasks are those of Docker's API. They reach the planner through the code of a real observation.
type team struct {
	t        *testing.T
	config   string
	st       *state.State
	services []swarm.Service
	tasks    []swarm.Task
	exclude  []string
	accepted []string // -approve=RQ188:SOURCE
}

func newTeam(t *testing.T) *team {
	w := &team{t: t, st: plantest.Observed(3)}
	w.config = strings.Replace(plantest.Ruled(3, plantest.AllRungs, "  prune_nodes = true\n"), "  swarm {", "  applications {}\n  swarm {", 1)
	w.st.Hosts = append(w.st.Hosts, plantest.Host("w2", "10.0.0.22", "worker"))
	w.st.Swarm.Nodes = append(w.st.Swarm.Nodes, state.SwarmNode{ID: plantest.IDOf("w2"), Hostname: "w2", Role: "worker", Availability: "active", Status: "ready", Addr: "10.0.0.22"})
	w.declare("w2", "10.0.0.22", "worker")
	for i := range w.st.Hosts {
		w.st.Hosts[i].Storage = &state.Storage{}
	}
	return w
}

// deploy runs a service with a task on each of the nodes. A mount is a volume's name, or a path.
func (w *team) deploy(name, mounted string, constraints []string, nodes ...string) *swarm.ServiceSpec {
	s := swarm.Service{ID: "id-" + name, Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Name: name},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(len(nodes)))}},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{}, Placement: &swarm.Placement{Constraints: constraints}}}}
	if stack, _, isOfStack := strings.Cut(name, "_"); isOfStack {
		s.Spec.Labels = map[string]string{state.StackLabel: stack}
	}
	m := mount.Mount{Type: mount.TypeVolume, Source: mounted, Target: "/data"}
	if filepath.IsAbs(mounted) {
		m.Type = mount.TypeBind
	}
	if mounted != "" {
		s.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{m}
	}
	for i, node := range nodes {
		w.tasks = append(w.tasks, swarm.Task{ID: fmt.Sprint(name, i), Meta: swarm.Meta{CreatedAt: plantest.ObservedAt.Add(-time.Hour)}, ServiceID: s.ID, Slot: i + 1, NodeID: plantest.IDOf(node),
			DesiredState: swarm.TaskStateRunning, Status: swarm.TaskStatus{State: swarm.TaskStateRunning, ContainerStatus: &swarm.ContainerStatus{ContainerID: "c"}}})
		w.store(node, name, m)
	}
	w.services = append(w.services, s)
	return &w.services[len(w.services)-1].Spec
}

// store gives a host the volume or the path of a running task.
func (w *team) store(node, service string, m mount.Mount) {
	storage := w.st.Host(node).Storage
	switch {
	case m.Source == "":
		return
	case m.Type == mount.TypeBind:
		storage.Paths = append(storage.Paths, state.LocalPath{Path: m.Source, Kind: state.PathDirectory})
	default:
		storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: m.Source, Driver: "local"})
	}
	slices.SortFunc(storage.Volumes, func(a, b state.LocalVolume) int { return strings.Compare(a.Name, b.Name) })
	storage.Containers = append(storage.Containers, state.LocalContainer{Service: service, Running: true, Mounts: []state.DataMount{{Type: string(m.Type), Source: m.Source}}})
}

// label gives a node a label, in the swarm and in its block.
func (w *team) label(node, key string) {
	plantest.Member(w.st, node).Labels = map[string]string{key: "true"}
	w.set(node, fmt.Sprintf("labels = { %s = \"true\" }", key))
}

// planBackup stores a fresh backup with all that the hosts have.
func (w *team) backUp() {
	var sources []string
	for _, h := range w.st.Hosts {
		for _, v := range h.Storage.Volumes {
			sources = append(sources, "volume."+v.Name+" "+h.Name)
		}
		for _, p := range h.Storage.Paths {
			sources = append(sources, "directory."+p.Path+" "+h.Name)
		}
	}
	b := plantest.WithFound(w.st, time.Hour, sources...)
	for i, d := range b.Data {
		if lists.Count(sources, func(s string) bool { return strings.HasPrefix(s, d.ID()+" ") }) > 1 {
			b.Data[i].Name += "@" + d.Node
		}
		b.Data[i].Machine = state.MachineMark(w.st.Host(d.Node).MachineID)
	}
	plantest.Keep(w.st, b)
}

// evict ends the tasks of a node. The next ones have none.
func (w *team) evict(node string) {
	for i, t := range slices.Clone(w.tasks) {
		if t.NodeID == plantest.IDOf(node) {
			w.tasks[i].DesiredState = swarm.TaskStateShutdown
			w.tasks = append(w.tasks, swarm.Task{ID: t.ID + "-next", ServiceID: t.ServiceID, Slot: t.Slot, DesiredState: swarm.TaskStateRunning})
		}
	}
}

// kill lets a worker die.
func (w *team) kill(node string) {
	plantest.Member(w.st, node).Status = "down"
	*w.st.Host(node) = state.Host{Name: node, Address: w.st.Host(node).Address, Target: w.st.Host(node).Target, Looked: state.Absent, Problem: &state.Problem{Text: "no route"}}
	w.evict(node)
}

// boot starts an empty host with a hostname, which the configuration calls name.
func (w *team) boot(name, hostname, address, role string, lines ...string) {
	h := plantest.Host(hostname, address, role)
	h.Name, h.Storage = name, &state.Storage{}
	h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", DataRoot: "/var/lib/docker", LocalNodeState: "inactive"}
	h.SwarmDir = state.SwarmDir{Presence: state.Absent, FreeBytes: 20_000_000_000, FreeInode: 1_000_000}
	w.st.Hosts = append(w.st.Hosts, h)
	w.declare(name, address, role, lines...)
}

func (w *team) declare(name, address, role string, lines ...string) {
	w.remove(name)
	w.config += fmt.Sprintf("node %q {\n  address = %q\n  role    = %q\n%s}\n\n", name, address, role, strings.Join(append(lines, ""), "\n"))
}

func nodeBlock(name string) *regexp.Regexp {
	return regexp.MustCompile(`(?ms)^node "` + name + `" \{\n.*?^\}\n?`)
}

func (w *team) remove(name string) { w.config = nodeBlock(name).ReplaceAllString(w.config, "") }

// set writes an attribute into a node's block, in place of its line there.
func (w *team) set(node, line string) {
	attribute, _, _ := strings.Cut(line, " ")
	w.config = nodeBlock(node).ReplaceAllStringFunc(w.config, func(block string) string {
		head, rest, _ := strings.Cut(regexp.MustCompile(`(?m)^ *`+attribute+` .*\n`).ReplaceAllString(block, ""), "\n")
		return head + "\n  " + line + "\n" + rest
	})
}

// write types the node blocks of a refusal, as they are printed.
func (w *team) write(blocks string) {
	for _, name := range regexp.MustCompile(`(?m)^node "(.*)"`).FindAllStringSubmatch(blocks, -1) {
		w.remove(name[1])
	}
	w.config += blocks + "\n"
}

// input observes the swarm, writes the observation to a file, and reads it as plan -state does.
func (w *team) input() plan.Input {
	w.t.Helper()
	cfg, seen := plantest.LoadText(w.t, w.config), *w.st
	seen.Hosts = nil
	for _, n := range cfg.Nodes { // a block's name stands for the host at its address
		h := *lists.FindPointer(w.st.Hosts, func(h *state.Host) bool { return h.Address == n.Address })
		h.Name = n.Name
		seen.Hosts = append(seen.Hosts, h)
	}
	engine.DescribeServices(seen.Swarm, w.services, w.tasks)
	file := filepath.Join(w.t.TempDir(), "state.json")
	if err := statefile.Write(file, observe.RedactSecrets(&seen), "0.1.0"); err != nil {
		w.t.Fatal(err)
	}
	read, err := statefile.Read(file)
	if err != nil {
		w.t.Fatal(err)
	}
	st, err := observe.Declared(cfg, read.Observed())
	if err != nil {
		w.t.Fatal(err)
	}
	return plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, ToolVersion: "0.1.0", Exclude: w.exclude,
		AcceptedLosses: w.accepted, Move: plan.MoveRequest{Ahead: true}}
}

func (w *team) build(in plan.Input) *document.Plan {
	w.t.Helper()
	p, err := plan.Build(in)
	if err != nil {
		w.t.Fatal(err)
	}
	return p
}

func (w *team) plan() *document.Plan { return w.build(w.input()) }
