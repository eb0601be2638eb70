package verdict_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// volume is what lies on a node's disk.
type volume struct {
	files, bytes, logBytes      int64
	mark                        string // of its database, if it has one
	oldFiles                    int64
	orders, customers, sessions int64  // rows
	renamed                     string // the end of the name of orders
	crashes, isLocked           bool
	history                     int64 // rows of a table that is dropped at 0
	purgedAt                    time.Time
	pages                       *state.PageCheck
	// isIntact reports that these are the data that the application's owner wants.
	isIntact bool
}

// application is a stack with one service and one volume.
type application struct {
	name, node, volume   string
	isDatabase, isDown   bool
	createdAt, crashedAt time.Time
	volumes              map[string]*volume // by node
}

func (a *application) source() string { return "volume." + a.volume }
func (a *application) data() *volume  { return a.volumes[a.node] }

// server is a swarm with a repository, on which nights are played through the planner.
type server struct {
	t            *testing.T
	cfg          *schema.Config
	base         []byte // the observation without applications
	now          time.Time
	applications []*application
	proxy        string          // a service without data, if any
	joined       []string        // workers beyond the observation's
	isOff        map[string]bool // by node
	backups      []state.Backup  // newest first
	model        state.Backup
	stored       map[string]volume // by backup ID and source
	accepted     []string          // for the next backup
	history      verdict.History
	room         *state.Room
	drawn        int
	homes        []state.DataHome
	givenUp      []string // data whose new home is accepted, until a backup records that
}

func newServer(t *testing.T) *server {
	cfg, _ := plancase.Load(t, "fresh")
	base := plancase.StateJSON(t, plancase.Dir("fresh"))
	s := &server{t: t, cfg: cfg, base: base, isOff: map[string]bool{}, stored: map[string]volume{}}
	st := s.parsed()
	s.now, s.model = st.ObservedAt, st.Repositories[0].Backups[0]
	block := &cfg.Backups[0]
	block.Applications, block.MaxAge = &schema.Applications{Images: schema.ImagesNone, Timeout: time.Hour}, 26*time.Hour
	block.Keep = &schema.Keep{Daily: 7, Weekly: 4, Monthly: 6}
	return s
}

func (s *server) parsed() *state.State {
	st := new(state.State)
	if err := json.Unmarshal(s.base, st); err != nil {
		s.t.Fatal(err)
	}
	return st
}

func (s *server) newMark() string {
	s.drawn++
	return fmt.Sprint("mark", s.drawn)
}

// start returns the volume of an application that starts from nothing.
func (s *server) start(a *application) *volume {
	if a.isDatabase {
		return &volume{files: 900, bytes: 22 << 20, logBytes: 16 << 20, mark: s.newMark()}
	}
	return &volume{files: 1, bytes: 100}
}

func (s *server) deploy(name, node string, isDatabase bool, files, bytes int64) *application {
	a := &application{name: name, node: node, volume: name + "_data", isDatabase: isDatabase, createdAt: s.now, volumes: map[string]*volume{}}
	v := s.start(a)
	v.files, v.bytes, v.isIntact = v.files+files, v.bytes+bytes, true
	if v.oldFiles = files; isDatabase {
		v.orders, v.customers, v.sessions = 5000, 40, 9000
	}
	a.volumes[node], s.applications = v, append(s.applications, a)
	return a
}

func (s *server) address(worker string) string {
	return fmt.Sprint("10.0.1.", slices.Index(s.joined, worker)+1)
}

// declare adds the block of a worker that has joined.
func (s *server) declare(worker string) {
	n := *s.cfg.Node("w1")
	n.Name, n.Address = worker, s.address(worker)
	s.cfg.Nodes = append(s.cfg.Nodes, n)
}

func (s *server) addWorkers(st *state.State) {
	for _, name := range s.joined {
		entry := *lists.FindPointer(st.Swarm.Nodes, func(n *state.SwarmNode) bool { return n.ID == st.Host("w1").NodeID() })
		entry.ID, entry.Hostname, entry.Addr = fmt.Sprintf("%025s", name), name, s.address(name)
		st.Swarm.Nodes = append(st.Swarm.Nodes, entry)
		if s.cfg.Node(name) != nil {
			h := *st.Host("w1")
			h.Name, h.Hostname, h.Address, h.MachineID = name, name, entry.Addr, name
			h.Engine.NodeID, h.Engine.NodeAddr, h.SwarmDir.NodeID = entry.ID, entry.Addr, entry.ID
			st.Hosts = append(st.Hosts, h)
		}
	}
}

// observe returns what requeen would see.
func (s *server) observe() *state.State {
	st := s.parsed()
	s.addWorkers(st)
	if st.Swarm.Homes = s.homes; len(s.givenUp) > 0 {
		st.Swarm.Owed = &state.Owed{GivenUp: s.givenUp}
	}
	st.ObservedAt, st.Repositories[0].Backups, st.Repositories[0].Room = s.now, slices.Clone(s.backups), s.room
	for i := range st.Hosts {
		st.Hosts[i].Storage, st.Hosts[i].SwarmDir.CertificateExpiry = &state.Storage{}, s.now.AddDate(0, 2, 0)
	}
	if s.proxy != "" {
		st.Swarm.Applications = append(st.Swarm.Applications, state.Application{Name: s.proxy, Image: "proxy", Mode: state.ModeReplicated})
	}
	for _, a := range s.applications {
		name, id := a.name+"_main", fmt.Sprintf("%025s", a.node)
		if h := st.Host(a.node); h != nil {
			id = h.NodeID()
		}
		service := state.Application{Name: name, Stack: a.name, Mode: state.ModeReplicated, CreatedAt: a.createdAt, Mounts: []state.DataMount{{Type: state.MountVolume, Source: a.volume}}}
		if !a.isDown {
			service.Replicas, service.Tasks = 1, []state.PlannedTask{{Slot: 1, NodeID: id, Running: true}}
		}
		if service.CrashedAt = a.crashedAt; a.data().crashes {
			service.CrashedAt = s.now
		}
		st.Swarm.Applications = append(st.Swarm.Applications, service)
		for _, node := range slices.Sorted(maps.Keys(a.volumes)) {
			if h := st.Host(node); h != nil {
				h.Storage.Volumes = append(h.Storage.Volumes, state.LocalVolume{Name: a.volume, Driver: "local"})
			}
		}
		if h := st.Host(a.node); h != nil && !a.isDown {
			h.Storage.Containers = append(h.Storage.Containers, state.LocalContainer{Name: name + ".1", Service: name, Running: true, Mounts: service.Mounts})
		}
	}
	for i := range st.Hosts {
		if h := &st.Hosts[i]; s.isOff[h.Name] {
			*h = state.Host{Name: h.Name, Address: h.Address, Target: h.Target, Looked: state.Absent,
				Problem: &state.Problem{Code: "RQ301", Text: "ssh: connect to host " + h.Address + " port 22: Connection timed out"}}
		}
	}
	if s.isOff["m1"] {
		st.Swarm = nil
	}
	return st
}

func (s *server) plan(in plan.Input) *document.Plan {
	in.Config, in.State, in.Now = s.cfg, s.observe(), s.now
	p, err := plan.Build(in)
	if err != nil {
		s.t.Fatal(err)
	}
	return p
}

// read returns the copy of a source that a plan names.
func (s *server) read(id string, source document.DataSource) state.BackupData {
	machine := source.Node
	if host := lists.FindPointer(s.observe().Hosts, func(h *state.Host) bool { return h.Name == source.Node }); host != nil && host.MachineID != "" {
		machine = state.MachineMark(host.MachineID)
	}
	d := state.BackupData{Kind: source.Kind, Name: source.Name, Node: source.Node, Machine: machine, Found: true, Application: source.Application, Missing: source.LeftOut != "",
		IsLeftBehind: source.IsLeftBehind, AwayOn: source.AwayOn, IsAccepted: source.IsAccepted,
		Consistency: source.Consistency, UnsafeStores: source.UnsafeStores}
	if d.Missing {
		return d
	}
	a := *lists.FindPointer(s.applications, func(a **application) bool { return (*a).volume == source.Volume })
	v := a.volumes[source.Node]
	d.Object, d.Files, d.Bytes, d.Lasting = "data", v.files+1, v.bytes+v.logBytes, &state.Lasting{Files: v.files, Bytes: v.bytes, Old: min(v.oldFiles, v.files)}
	d.TakenAt, d.Crashing = s.now, source.Crashing
	if v.mark != "" {
		d.Instances = []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: v.mark}}
	}
	if v.mark != "" && v == a.data() && !a.isDown && !v.crashes {
		tables := []state.Table{state.NewTable("orders"+v.renamed, v.orders), state.NewTable("sessions", v.sessions)}
		if tables = append(tables, state.NewTable("customers", v.customers)); v.history > 0 {
			tables = append(tables, state.NewTable("history", v.history))
		}
		if !v.isLocked {
			d.Contents = []state.Contents{state.NewContents(state.PostgreSQL, a.name+"_main", tables).Public()}
		}
		d.Databases = []state.Database{{Kind: state.PostgreSQL, Name: a.name + "_main", Method: state.ByBaseBackup, Directory: ".", Pages: v.pages}}
	}
	s.stored[id+d.ID()] = *v
	return d
}

// backUp plays the plan of a scheduled run, and reports whether that made a backup.
func (s *server) backUp() bool { return s.backUpIn(s.cfg.Backups[0].Name) }

// backUpIn is backUp of any block, or its quick backup of some applications.
func (s *server) backUpIn(block string, quick ...string) bool {
	p, b := s.plan(plan.Input{Backup: true, Quick: quick, Targets: []string{plan.TargetBackup + block}}), s.model
	if !slices.ContainsFunc(p.Steps, func(step document.Step) bool { return step.Kind == document.Verify }) {
		return false
	}
	b.ID, b.TakenAt, b.UploadedAt = s.now.Format(state.IDTime)+"-000000", s.now, s.now
	b.Stored = []state.StoredObject{{Name: "data", Size: 1 << 30, SHA256: b.ID}}
	earlier := slices.Clone(s.backups)
	for _, step := range p.Steps {
		if step.Kind == document.ArchiveData {
			b.Data = append(b.Data, lists.Map(step.Data.Sources, func(source document.DataSource) state.BackupData { return s.read(b.ID, source) })...)
		}
		if step.Kind == document.Verify {
			if b.Backup, b.Only = block, step.Only; step.Quick {
				b.Kind = state.KindQuick
			}
		}
		if step.Prune != nil {
			s.backups = slices.DeleteFunc(s.backups, func(o state.Backup) bool {
				return slices.ContainsFunc(step.Prune.Remove, func(j document.Judged) bool { return j.ID == o.ID })
			})
		}
	}
	b.Data = verdict.MarkSuspectCopies(b.Data, block, earlier, func(id string) bool { return slices.Contains(s.accepted, id) })
	b.Changes = verdict.DataChangesForManifest(b.Data, block, earlier, s.now)
	verdict.RecordApplications(&b, s.observe().Swarm.Applications, true, earlier)
	verdict.MarkRepairedDataLosses(&b, b.Data, earlier)
	b.Omitted = &state.BackupOmissions{NotChecked: p.NotChecked}
	s.homes, s.givenUp = cluster.Join(s.cfg, s.observe()).Homes.All().ToRecord(), nil
	s.backups, s.accepted = append([]state.Backup{b}, s.backups...), nil
	return true
}

func (s *server) verdict() (verdict.Report, *cluster.Cluster) {
	c := cluster.Join(s.cfg, s.observe())
	return verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(s.now, nil), Now: s.now}), c
}

// night passes the time to the next scheduled run, and returns what that has to say.
func (s *server) night() verdict.Notification { return s.runAfter(23 * time.Hour) }

// runAfter plays a scheduled run after a wait, and then passes an hour.
func (s *server) runAfter(wait time.Duration) verdict.Notification {
	s.now = s.now.Add(wait)
	isMade, block := s.backUp(), s.cfg.Backups[0].Name
	r, c := s.verdict()
	night := verdict.BackupRunResult{Cluster: "prod", Block: block, Report: r, Flaws: r.AlarmingFlaws(block), OneTimeWarnings: r.DataLossWarnings(block), MadeNoBackup: !isMade, Now: s.now}
	if !isMade {
		f, isUnreached := r.UnreachableManagersFlaw(c.Membership, block)
		if !isUnreached {
			s.t.Fatalf("no backup is planned: %+v", s.plan(plan.Input{Backup: true}).Unmet)
		}
		night.Flaws = []verdict.Flaw{f}
	}
	news := night.CompareWithHistory(s.history)
	s.history, s.now = news.NextHistory, s.now.Add(time.Hour)
	return news
}

func (s *server) switchManagers(off bool) {
	s.isOff["m1"], s.isOff["m2"], s.isOff["m3"] = off, off, off
}
