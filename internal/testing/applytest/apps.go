package applytest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// App is a service that uses data.
type App struct {
	Uses  string // the key in Places, "" none
	Scale int    // that it has now
	// Image has to be in World.Images of its host, unless it is empty.
	Image      string
	Constraint string     // on its placement, "" none
	Home       state.Home // the node to which requeen has tied it, "" none
	Spec       string     // the ID of the backup whose spec it has got, "" for none
	Crashes    bool       // its task ends at once
	// Recorded is the value of state.ScaleLabel, and Waits that of state.ScaleWaitsLabel.
	Recorded string
	Waits    string
	ByHand   bool      // somebody has scaled it since a run brought it to rest
	want     int       // that AddApplication made it with
	endsAt   time.Time // of its tasks
}

func (a *App) constraints() []string {
	if a.Constraint == "" {
		return state.WithHome(nil, a.Home)
	}
	return state.WithHome([]string{a.Constraint}, a.Home)
}

// AddApplication adds a service with so many replicas.
func (w *World) AddApplication(name string, replicas int) {
	if w.Apps == nil {
		w.Apps = map[string]*App{}
	}
	w.Apps[name] = &App{Scale: replicas, want: replicas}
}

// AtScale tells which service is not as AddApplication made it: at another scale, or with
// a record.
func (w *World) AtScale() []string {
	var wrong []string
	for name, a := range w.Apps {
		if a.Scale != a.want || a.Recorded != "" {
			wrong = append(wrong, fmt.Sprintf("%s has the scale %d, its record is %q; it is to have %d", name, a.Scale, a.Recorded, a.want))
		}
	}
	return wrong
}

// Recorded tells that every service that is at 0 has its scale in the swarm.
func (w *World) Recorded() bool {
	for _, a := range w.Apps {
		if a.Scale != a.want && a.Recorded != fmt.Sprint(a.want) {
			return false
		}
	}
	return true
}

// ResumeByHand is what a plan that finds the record does.
func (w *World) ResumeByHand() {
	for _, a := range w.Apps {
		a.resume()
	}
}

// quiesce scales to 0 and records what scale there was; one that somebody has given a
// scale since is recorded anew.
func (a *App) quiesce() {
	if a.Recorded == "" || a.Scale > 0 {
		a.Recorded, a.Scale, a.ByHand = fmt.Sprint(a.Scale), 0, false
	}
}

// remember records the scale of a service at rest whose labels somebody has replaced.
func (a *App) remember(scale string) {
	if a.Recorded == "" && a.Scale == 0 && scale != "0" {
		a.Recorded = scale
	}
}

// resume gives the recorded scale back, unless somebody has given another one.
func (a *App) resume() {
	if a.Recorded == "" {
		a.Home = ""
		return
	}
	if a.Scale == 0 {
		_, _ = fmt.Sscan(a.Recorded, &a.Scale)
	}
	a.Recorded, a.Waits = "", ""
}

// seenServices are the services as a manager lists them.
func (w *World) seenServices() []state.ServiceScale {
	list := []state.ServiceScale{}
	for _, name := range slices.Sorted(maps.Keys(w.Apps)) {
		a := w.Apps[name]
		list = append(list, state.ServiceScale{ID: "id-" + name, Name: name, Mode: "replicated", Replicas: uint64(a.Scale), Scale: a.Recorded, Waits: a.Waits,
			Home: a.Home, ScaledBack: a.Home != ""})
	}
	return list
}

// seenVolumes are a host's volumes as its engine lists them.
func (w *World) seenVolumes(h *host) []state.Volume {
	var list []state.Volume
	for _, key := range slices.Sorted(maps.Keys(w.Places)) {
		if name, ok := strings.CutPrefix(key, h.name+" volume."); ok {
			v := state.Volume{Name: name, Looked: state.Present, Driver: "local", Mountpoint: "/data/" + name}
			if w.Places[key].Holds == "" {
				v = state.Volume{Name: name, Looked: state.Absent}
			}
			list = append(list, v)
		}
	}
	return list
}

// inventory is what a swarm directory holds of them.
func (w *World) inventory() map[string]App {
	held := map[string]App{}
	for name, a := range w.Apps {
		held[name] = *a
	}
	return held
}

// restoredServices are those of a directory that is prepared out of a backup, nil where it
// is of a survivor. Who needs data that are to be restored first has no task.
func restoredServices(r *repo, op ports.Operation) map[string]*App {
	if r == nil || r.apps[op.Backup] == nil {
		return nil
	}
	return withheldServices(r.apps[op.Backup], op)
}

// survivingServices are those of a directory that is prepared out of a survivor's own, nil where none waits for data.
func (w *World) survivingServices(op ports.Operation) map[string]*App {
	if op.Backup != "" || op.Withheld.Label == "" {
		return nil
	}
	now := map[string]App{}
	for name, a := range w.Apps {
		now[name] = *a
	}
	return withheldServices(now, op)
}

func withheldServices(from map[string]App, op ports.Operation) map[string]*App {
	apps := map[string]*App{}
	for name, a := range from {
		_, data, _ := strings.Cut(a.Uses, " ")
		kind, of, _ := strings.Cut(data, ".")
		usesVolume := kind == state.DataVolume && slices.Contains(op.Withheld.Volumes, of)
		uses := slices.Contains(op.Withheld.Services, name) || usesVolume || slices.Contains(op.Withheld.Paths, of)
		if op.Withheld.Label != "" && uses {
			a.quiesce()
			a.Waits = op.Withheld.Label
		}
		apps[name] = &a
	}
	return apps
}

// restoredRecord is what the spec of a swarm that was made of a backup says of the data
// for which its services wait.
func (w *World) restoredRecord(from ports.Withheld) map[string]state.RestoreRecord {
	if from.Label == "" {
		return nil
	}
	record := from.Record
	record.Services, record.WithheldAt = map[string]string{}, w.Clock.Now()
	for name, a := range w.Apps {
		if a.Waits == from.Label {
			record.Services[name] = a.Recorded
		}
	}
	return map[string]state.RestoreRecord{record.ID: record}
}

// AddBackupOf puts a verified backup of the swarm as it is now into a repository, with the
// data of these places (the keys in Places), as an earlier run would have.
func (w *World) AddBackupOf(name, label, id string, places ...string) {
	w.AddBackup(name, label, id)
	r := w.repos[name]
	b := r.backups[id]
	b.PlainStored = true
	for _, key := range places {
		node, source, _ := strings.Cut(key, " ")
		kind, of, _ := strings.Cut(source, ".")
		object := state.StoredObject{Name: state.DataArchive(kind, of) + ".zst", Size: 100, SHA256: "00"}
		b.Stored = append(b.Stored, object)
		d := state.BackupData{Kind: kind, Name: of, Node: node, Object: object.Name, Consistency: state.DataQuiesced, Files: 3, Bytes: 4096, TakenAt: b.TakenAt}
		if kind == state.DataVolume {
			d.Volume = of
		}
		if kind == state.DataImage {
			d.Image = &state.BackupImage{Reference: of, ID: imageID(of)}
		}
		b.Data = append(b.Data, d)
	}
	r.backups[id] = b
	r.keepServices(id, w.inventory())
}

func (p *Process) application(port string, s ports.Shape, changes bool, f func(*App) error) error {
	return p.through(port, s, changes, func() error {
		a := p.w.Apps[s.Service]
		if a == nil {
			return &ports.NoServiceError{Service: s.Service}
		}
		return f(a)
	})
}

// QuiesceService scales to 0 and records the scale, at once.
func (p *Process) QuiesceService(_ context.Context, s ports.Shape) (scale string, err error) {
	err = p.application("QuiesceService", s, true, func(a *App) error {
		a.remember(s.Scale)
		a.quiesce()
		scale = a.Recorded
		return nil
	})
	return scale, err
}

// ServiceQuiesced tells whether it is at 0 with a record, and whether its tasks are gone.
func (p *Process) ServiceQuiesced(_ context.Context, s ports.Shape) (is bool, seen string, err error) {
	err = p.application("ServiceQuiesced", s, false, func(a *App) error {
		if a.Recorded == "" || a.Scale > 0 {
			return &ports.NotAtRestError{Service: s.Service}
		}
		if is = !p.w.Lingering[s.Service]; !is {
			seen = s.Service + " has 1 task that is not over"
		}
		return nil
	})
	return is, seen, err
}

// ResumeService gives the recorded scale back, or the one that the run remembers, unless the service
// waits for a restore.
func (p *Process) ResumeService(_ context.Context, s ports.Shape) error {
	return p.application("ResumeService", s, true, func(a *App) error {
		if a.Waits == "" {
			a.remember(s.Scale)
			a.resume()
		}
		return nil
	})
}

// ServiceResumed tells whether there is no record.
func (p *Process) ServiceResumed(_ context.Context, s ports.Shape) (is bool, seen string, err error) {
	err = p.application("ServiceResumed", s, false, func(a *App) error {
		if is = a.Recorded == ""; !is {
			seen = s.Service + " has no tasks"
		}
		return nil
	})
	return is, seen, err
}

// RunDataCommand keeps the command; one that begins with "fail" fails, and so does one in
// a service that has no task.
func (p *Process) RunDataCommand(_ context.Context, c ports.DataCommand) error {
	return p.w.call("RunDataCommand", c.Node, func() error {
		if a := p.w.Apps[c.Service]; a != nil && a.Scale == 0 {
			return errors.New("no container of " + c.Service + " runs there")
		}
		p.w.commands = append(p.w.commands, strings.Join(c.Args, " "))
		if strings.HasPrefix(c.Args[0], "fail") {
			return errors.New("it ended with 1")
		}
		return nil
	})
}

// StoreData reads data of services that are down, or that it was not to bring to rest.
func (p *Process) StoreData(_ context.Context, r ports.DataRequest, progress func(ports.StoreProgress)) (out ports.StoredData, err error) {
	w := p.w
	err = w.call("StoreData", r.Source.Node, func() error {
		w.disturbed[r.Source.ID()] = false
		for _, name := range r.Source.Quiesced {
			switch a := w.Apps[name]; {
			case a == nil || a.Scale == 0:
			case a.ByHand:
				w.disturbed[r.Source.ID()] = true
			default:
				w.violate("%s is read while %s has tasks", r.Source.ID(), name)
			}
		}
		if r.ID == "" {
			w.violate("%s is stored under no backup's ID", r.Source.ID())
		}
		if w.Unread[r.Source.ID()] {
			return errors.New("tar: Cannot open: Input/output error")
		}
		if a := w.Apps[w.ScaledUp]; a != nil {
			a.Scale = 1
		}
		out.Data, out.Data.TakenAt = r.Source, w.Clock.Now().UTC()
		out.Data.Files, out.Data.Bytes = 3, 4096
		out.Object = state.StoredObject{Name: state.DataArchive(r.Source.Kind, r.Source.Name) + ".zst.age", Size: 100, SHA256: "00"}
		out.Data.Object = out.Object.Name
		return nil
	})
	if err == nil {
		progress(ports.StoreProgress{Stage: "data", Bytes: 4096})
	}
	return out, err
}

// Commands are the commands that ran, in their order.
func (w *World) Commands() []string { return w.commands }
