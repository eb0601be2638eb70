package applytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// tasksEnd is how long the tasks of a service take to end.
const tasksEnd = 7 * time.Second

// appData is what the world has of applications: the places of their data and their
// services.
type appData struct {
	Places      map[string]*Place              // by node and source: "m1 volume.pgdata"
	Apps        map[string]*App                // by service
	Images      map[string][]string            // the tags on each host; nil: no host's storage is observed
	NodesAtOnce int                            // for which the operator's machine has the memory
	Operator    string                         // the node whose host runs requeen
	Damaged     string                         // the name of the source whose archive is damaged
	restores    int                            // archives that were unpacked
	records     map[string]state.RestoreRecord // in the swarm's own spec, by the restore's ID
	// disturbed are the sources that were read last while somebody had scaled up a service
	// which was to be at rest.
	disturbed map[string]bool
	// Containers are those outside the swarm, and HeldContainers those of the backups.
	Containers     map[string]*Container
	HeldContainers map[string]Container
	stopped        map[string]*Container // whose definitions their hosts keep
}

// Place is where data are.
type Place struct {
	Holds    string // "" nothing
	Asides   []string
	Stranger string              // a container that uses it, of no service
	IsLate   bool                // the Stranger is started only after the stage
	Comes    string              // the one that is started while the next archive is unpacked
	restores []state.HostRestore // that its host remembers
}

// restore is what the host remembers of a restore, nil where it knows nothing.
func (p *Place) restore(d ports.DataRestore) *state.HostRestore {
	h := state.Host{DataRestores: p.restores}
	return h.Restore(d.RestoreID, d.Kind+"."+d.Name)
}

func (p *Place) isStagedInUse(d ports.DataRestore) bool {
	return d.OnlyStage && (p.Stranger == "" || p.IsLate)
}

// done tells whether a restore has put its data there.
func (p *Place) done(d ports.DataRestore) bool {
	r := p.restore(d)
	return r != nil && r.Phase == state.RestoreDone
}

// begin lets the host remember a restore, and forget those that have only unpacked.
func (p *Place) begin(d ports.DataRestore) *state.HostRestore {
	if r := p.restore(d); r != nil {
		return r
	}
	p.restores = slices.DeleteFunc(p.restores, func(r state.HostRestore) bool { return r.Phase != state.RestoreDone })
	p.restores = append(p.restores, state.HostRestore{ID: d.RestoreID + "." + state.SourceKeyOnHost(d.Kind+"."+d.Name), Cluster: d.Cluster,
		Place: "/data/" + d.Name, Phase: state.RestoreBegun, WasEmpty: p.Holds == ""})
	return p.restore(d)
}

// Restores is how many archives were unpacked.
func (w *World) Restores() int { return w.restores }

var errDamaged = diag.Diagnostic{Severity: diag.Error, Code: diag.BackupDamaged, Summary: "its digest does not hold", Remedy: "Use another backup."}

// ReadyData finds an archive that is damaged.
func (p *Process) ReadyData(_ context.Context, d ports.DataRestore) error {
	return p.w.call("ReadyData", "", func() error {
		if p.w.Damaged == d.Name {
			return errDamaged
		}
		return nil
	})
}

// StageData unpacks data beside a place that may be in use.
func (p *Process) StageData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) error {
	d.OnlyStage = true
	_, err := p.RestoreData(ctx, d, progress)
	return err
}

// Withhold scales to 0.
func (p *Process) Withhold(_ context.Context, d ports.DataRestore) error {
	w := p.w
	return p.through("Withhold", d.Shape, true, func() error {
		if d.Label == "" || d.Record.ID != d.RestoreID {
			w.violate("services are withheld, and neither they nor the swarm say what for")
		}
		record, there := w.records[d.RestoreID]
		if !there {
			record = d.Record
			record.Services = map[string]string{}
		}
		for _, name := range d.Services {
			a := w.Apps[name]
			if a == nil {
				continue
			}
			if slices.Contains(d.StopsLater, name) && a.Scale > 0 {
				record.Services[name] = fmt.Sprint(a.Scale)
				continue
			}
			a.Waits = d.Label
			if a.Scale > 0 {
				a.endsAt = w.Clock.Now().Add(tasksEnd)
			}
			a.quiesce()
			record.Services[name] = a.Recorded
		}
		if w.records == nil {
			w.records = map[string]state.RestoreRecord{}
		}
		if w.records[d.RestoreID] = record; len(d.StopsLater) > 0 {
			return nil
		}
		if record.WithheldAt.IsZero() {
			record.WithheldAt = w.Clock.Now()
		}
		w.records[d.RestoreID] = record
		for id, parts := range d.TakesOver {
			w.leaveRestore(id, d.Services, parts, nil)
		}
		for _, id := range d.InPlaceOf {
			delete(w.records, id)
		}
		return nil
	})
}

// seenRestores are the restores that are not at their end, as a manager tells them.
func (w *World) seenRestores() (list []state.RestoreRecord) {
	for _, id := range slices.Sorted(maps.Keys(w.records)) {
		list = append(list, w.records[id])
	}
	return list
}

// Withheld tells whether their tasks have ended.
func (p *Process) Withheld(_ context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	w := p.w
	err = p.through("Withheld", d.Shape, false, func() error {
		all, seen = true, d.Routine.Mark("no task is left")
		for _, name := range d.Services {
			if a := w.Apps[name]; a != nil && w.up(a) {
				all, seen = false, "tasks of "+name+" have not ended"
			}
		}
		return nil
	})
	return all, seen, err
}

func (w *World) up(a *App) bool { return a.Scale > 0 || w.Clock.Now().Before(a.endsAt) }

// place is that of a source, which is made where there is none.
func (w *World) place(d ports.DataRestore) (*Place, string) {
	key := d.Node + " " + d.Kind + "." + d.Name
	if w.Places[key] == nil {
		w.Places[key] = &Place{}
	}
	return w.Places[key], key
}

// RestoreData puts data into a place, which must not be in use. It can be cut once the
// archive is unpacked.
func (p *Process) RestoreData(_ context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) (out ports.DataRestored, err error) {
	w, over, replaces := p.w, false, false
	out = ports.DataRestored{Place: "/data/" + d.Name, Files: 3, Bytes: 10}
	port := "UnpackData"
	if d.OnlyStage {
		port = "StageData"
	}
	err = p.atHost(port, d.Shape, func(*host) error {
		place, key := w.place(d)
		if used := w.usedBy(d, key); used != nil && !place.isStagedInUse(d) {
			return used
		}
		switch r := place.restore(d); {
		case place.done(d):
			out.Before, over = true, true
		case r == nil && place.Holds != "" && !d.Replace:
			out.Kept, over = true, true
		case r == nil || r.Phase == state.RestoreBegun:
			if _, there := w.repos[d.Repository].held(d.Backup); !there {
				return cmp.Or(w.repos[d.Repository].there(d.Repository), fmt.Errorf("backup %s is not there any more", d.Backup))
			}
			if place.begin(d); w.Damaged == d.Name {
				return errDamaged
			}
			place.restore(d).Phase = state.RestoreUnpacked
			w.restores++
			if place.Comes != "" {
				place.Stranger, place.Comes = place.Comes, ""
			}
		}
		replaces = !over && w.usedBy(d, key) == nil && (place.Holds == "" || d.Replace)
		return nil
	})
	if d.OnlyStage {
		return out, err
	}
	if err == nil && replaces {
		err = d.Replacing()
	}
	if err != nil {
		return out, err
	}
	err = p.atHost("RestoreData", d.Shape, func(*host) error {
		place, key := w.place(d)
		if !over {
			if used := w.usedBy(d, key); used != nil {
				return used
			}
			if place.restore(d) == nil {
				return errors.New("nothing is unpacked beside it")
			}
			if place.Holds != "" && !d.Replace {
				out.Kept = true
				place.forget(d)
				return nil
			}
			if place.Holds != "" {
				place.Asides = append(place.Asides, place.Holds)
			}
			place.Holds, place.restore(d).Phase = d.Backup, state.RestoreDone
		}
		out.Asides = slices.Clone(place.Asides)
		return nil
	})
	return out, err
}

// LookData tells of a place what there is.
func (p *Process) LookData(_ context.Context, d ports.DataRestore) (out ports.DataPlace, err error) {
	err = p.atHost("LookData", d.Shape, func(*host) error {
		if place := p.w.Places[d.Node+" "+d.Kind+"."+d.Name]; place != nil {
			r := place.restore(d)
			out = ports.DataPlace{Replaced: place.done(d), Filled: place.Holds != ""}
			out.WasEmpty = out.Filled && !out.Replaced && r != nil && r.WasEmpty
		}
		return nil
	})
	return out, err
}

// forget removes what a restore has unpacked beside the place.
func (p *Place) forget(d ports.DataRestore) {
	p.restores = slices.DeleteFunc(p.restores, func(r state.HostRestore) bool {
		return r.ID == d.RestoreID+"."+state.SourceKeyOnHost(d.Kind+"."+d.Name)
	})
}

// ForgetData removes what is unpacked beside a place.
func (p *Process) ForgetData(_ context.Context, d ports.DataRestore) (replaced bool, err error) {
	err = p.atHost("ForgetData", d.Shape, func(*host) error {
		for key, place := range p.w.Places {
			if source, isHere := strings.CutPrefix(key, d.Node+" "); isHere && (source == d.Kind+"."+d.Name || state.SourceKeyOnHost(source) == d.Kind+"."+d.Name) {
				if replaced = place.done(d); !replaced {
					place.forget(d)
				}
			}
		}
		return nil
	})
	return replaced, err
}

// seenDataRestores are the restores that a host remembers.
func (w *World) seenDataRestores(h *host) (list []state.HostRestore) {
	for _, key := range slices.Sorted(maps.Keys(w.Places)) {
		if strings.HasPrefix(key, h.name+" ") {
			list = append(list, w.Places[key].restores...)
		}
	}
	return list
}

// usedBy is an error where containers use the place.
func (w *World) usedBy(d ports.DataRestore, key string) error {
	used := &ports.DataUsedError{Node: d.Node, Source: d.Kind + "." + d.Name}
	for name, a := range w.Apps {
		if isInSwarm := w.host(d.Node).nodeID != ""; a.Uses == key && w.up(a) && isInSwarm {
			used.Containers = append(used.Containers, name+".1")
		}
	}
	for id, c := range w.Containers {
		if name, _ := state.SplitContainerID(id); c.Uses == key && c.Running {
			if used.Containers = append(used.Containers, name); !slices.Contains(d.Stopping, name) {
				used.Strangers = append(used.Strangers, name)
			}
		}
	}
	if stranger := w.Places[key].Stranger; stranger != "" {
		used.Containers, used.Strangers = append(used.Containers, stranger), []string{stranger}
	}
	if len(used.Containers) == 0 {
		return nil
	}
	return used
}

// Release scales back whoever waits for the restore.
func (p *Process) Release(_ context.Context, d ports.DataRestore) error {
	w := p.w
	return p.through("Release", d.Shape, true, func() error {
		for name, a := range w.Apps {
			r, ok := state.ParsePendingRestore(a.Waits)
			recorded := w.records[d.RestoreID].Services[name]
			if (!ok || r.ID != d.RestoreID) && (a.Waits != "" || recorded == "") {
				continue
			}
			a.remember(recorded)
			w.release(name, a)
		}
		delete(w.records, d.RestoreID)
		return nil
	})
}

// Aliases knows no links.
func (p *Process) Aliases(context.Context, []ports.DataRestore, []string) (map[string][]string, error) {
	return map[string][]string{}, nil
}

// ReleaseEarly scales some services back. It can be interrupted once they have left the record.
func (p *Process) ReleaseEarly(_ context.Context, d ports.DataRestore, sources []string) error {
	w := p.w
	err := p.through("LeaveRestore", d.Shape, true, func() error {
		w.leaveRestore(d.RestoreID, d.Services, sources, d.Record.Rollback)
		return nil
	})
	if err != nil {
		return err
	}
	return p.through("ReleaseEarly", d.Shape, true, func() error {
		for _, name := range d.Services {
			if a := w.Apps[name]; a != nil {
				w.release(name, a)
			}
		}
		return nil
	})
}

// release scales a service back, which must find its data.
func (w *World) release(name string, a *App) {
	waitsForData := a.Uses != "" || a.Image == "" // else for its image alone
	if place := w.Places[a.Uses]; waitsForData && (place == nil || place.Holds == "") {
		w.violate("%s is released, and its data are not back", name)
	}
	a.resume()
}

// Released tells whether nobody waits any more.
func (p *Process) Released(_ context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	err = p.through("Released", d.Shape, false, func() error {
		var waiting []string
		for name, a := range p.w.Apps {
			if strings.HasPrefix(a.Waits, d.RestoreID+" ") {
				waiting = append(waiting, name)
			}
		}
		_, recorded := p.w.records[d.RestoreID]
		all, seen = len(waiting) == 0 && !recorded, fmt.Sprintf("services that wait: %d", len(waiting))
		return nil
	})
	return all, seen, err
}

// leaveRestore takes services, sources and containers out of a record.
func (w *World) leaveRestore(id string, services, sources []string, rollback *state.RollbackRecord) {
	if record, there := w.records[id]; there {
		record.Services = maps.Clone(record.Services)
		maps.DeleteFunc(record.Services, func(name, _ string) bool { return slices.Contains(services, name) })
		isBack := func(source string) bool { return slices.Contains(sources, source) }
		record.Sources, record.Stopped = slices.DeleteFunc(slices.Clone(record.Sources), isBack), slices.DeleteFunc(slices.Clone(record.Stopped), isBack)
		record.Rollback = cmp.Or(rollback, record.Rollback)
		w.records[id] = record
	}
}
