package applytest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// mount returns what the service mounts, and the host on which that lies.
func (a *App) mount() (mounts []state.DataMount, node string) {
	node, source, _ := strings.Cut(a.Uses, " ")
	switch kind, name, _ := strings.Cut(source, "."); kind {
	case state.DataVolume:
		mounts = []state.DataMount{{Type: state.MountVolume, Source: name}}
	case state.DataDirectory:
		mounts = []state.DataMount{{Type: state.MountBind, Source: "/data/" + name}}
		if path.IsAbs(name) { // a found one
			mounts[0].Source = name
		}
	}
	return mounts, node
}

// hasImage reports whether a host can start a task of the service.
func (w *World) hasImage(h *host, a *App) bool {
	return a.Image == "" || slices.Contains(w.Images[h.name], a.Image)
}

// placed returns the host of a service's task: the one with its data, if the constraints allow that.
func (w *World) placed(a *App, nodes []state.SwarmNode) *host {
	_, home := a.mount()
	var first *host
	for _, h := range w.hosts {
		at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == h.nodeID && n.Ready() })
		if at < 0 || len(placement.UnsatisfiedConstraints(&nodes[at], a.constraints())) > 0 {
			continue
		}
		if w.Images != nil && !nodes[at].TakesTasks() {
			continue
		}
		if first = cmp.Or(first, h); h.name == home {
			return h
		}
	}
	return first
}

// seenApplications returns the services with their tasks, in a swarm of these nodes.
func (w *World) seenApplications(nodes []state.SwarmNode) (list []state.Application) {
	for _, name := range slices.Sorted(maps.Keys(w.Apps)) {
		a := w.Apps[name]
		seen := state.Application{Name: name, Mode: state.ModeReplicated, Replicas: uint64(a.Scale), Image: a.Image, Constraints: a.constraints()}
		seen.Mounts, _ = a.mount()
		for slot := 1; slot <= int(a.Scale); slot++ {
			task := state.PlannedTask{ID: fmt.Sprint("task-", name, "-", slot), Slot: slot}
			switch h := w.placed(a, nodes); {
			case h == nil:
				seen.Failure = "no suitable node (scheduling constraints not satisfied)"
			case !w.hasImage(h, a):
				task.NodeID, seen.Failure, seen.FailedTask = h.nodeID, "No such image: "+a.Image, fmt.Sprint(w.Clock.Now().Unix())
			case a.Crashes:
				task.NodeID, seen.Failure = h.nodeID, "task: non-zero exit (1)"
			default:
				task.NodeID, task.Running = h.nodeID, true
			}
			seen.Tasks = append(seen.Tasks, task)
		}
		list = append(list, seen)
	}
	return list
}

// NotRunning returns the services that have no running task.
func (w *World) NotRunning() (names []string) {
	swarm := w.State().Swarm
	for _, name := range slices.Sorted(maps.Keys(w.Apps)) {
		if swarm == nil || !state.FindApplication(swarm.Applications, name).Ran() {
			names = append(names, name)
		}
	}
	return names
}

func imageID(tag string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(tag))) }

// seenStorage returns the volumes and images of a host, nil in a world without images.
func (w *World) seenStorage(h *host) *state.Storage {
	if w.Images == nil || !h.up {
		return nil
	}
	s := &state.Storage{Containers: w.seenContainers(h)}
	for _, v := range w.seenVolumes(h) {
		if v.Looked == state.Present {
			s.Volumes = append(s.Volumes, state.LocalVolume{Name: v.Name, Driver: v.Driver, Mountpoint: v.Mountpoint})
		}
	}
	for _, tag := range slices.Sorted(slices.Values(w.Images[h.name])) {
		image := state.LocalImage{ID: imageID(tag), Tags: []string{tag}, Bytes: 4096}
		if state.IsImmutableImageReference(tag) {
			image.Tags, image.Digests = nil, image.Tags
		}
		s.Images = append(s.Images, image)
	}
	for _, key := range slices.Sorted(maps.Keys(w.Places)) {
		if node, dir, ok := strings.Cut(key, " directory./"); ok {
			at := state.LocalPath{Path: "/" + dir, Kind: state.PathDirectory}
			if node != h.name || w.Places[key].Holds == "" {
				at.Kind = state.PathMissing
			}
			s.Paths = append(s.Paths, at)
		}
	}
	return s
}

// LoadImage gives a host the image that a backup holds.
func (p *Process) LoadImage(_ context.Context, l ports.ImageLoad, _ func(ports.StoreProgress)) (out ports.ImageLoaded, err error) {
	w := p.w
	err = p.atHost("LoadImage", l.Shape, func(h *host) error {
		b, _ := w.repos[l.Repository].held(l.Backup)
		at := slices.IndexFunc(b.Data, func(d state.BackupData) bool { return d.Image != nil && d.Name == l.Name })
		if at < 0 {
			return cmp.Or(w.repos[l.Repository].there(l.Repository), fmt.Errorf("backup %s is not there any more", l.Backup))
		}
		tag := state.TagForRestoredImage(b.Data[at].Image.Reference)
		switch out.Present = slices.Contains(w.Images[h.name], tag); {
		case out.Present:
		case w.Damaged == l.Name:
			return errDamaged
		default:
			w.Images[h.name] = append(w.Images[h.name], tag)
		}
		return nil
	})
	return out, err
}

// LoadImages loads the images up to the first that would fail. It runs for several nodes at once, so it is no point of
// the world's hook: a world with a hook leaves all images to LoadImage.
func (p *Process) LoadImages(ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress)) (done []ports.ImageLoaded, _ error) {
	for i := 0; i < len(loads) && p.w.Hook == nil; i++ {
		out, err := p.LoadImage(ctx, loads[i], func(moved ports.StoreProgress) { progress(i, moved) })
		if err != nil {
			return done, err
		}
		done = append(done, out)
	}
	return done, nil
}

// StageImages does nothing: the hosts of a World have no untagged images.
func (p *Process) StageImages(context.Context, []ports.ImageLoad, func(int, ports.StoreProgress)) error {
	return nil
}

// SendHelper does nothing: the hosts of a World need no helper.
func (p *Process) SendHelper(context.Context, string) error { return nil }

// AdaptService changes the constraints and the image of a service.
func (p *Process) AdaptService(_ context.Context, change ports.Adaptation) (changes []string, err error) {
	err = p.application("AdaptService", change.Shape, true, func(a *App) error {
		if next := placement.RewriteConstraintsToSuccessors(a.constraints(), change.Successors); !slices.Equal(next, a.constraints()) {
			a.Constraint, changes = next[0], append(changes, "other constraints")
		}
		if change.Tie != nil {
			a.Home = *change.Tie
		}
		if change.Stop {
			a.Scale, changes = 0, append(changes, "no tasks")
			if a.Recorded != "" {
				a.Recorded = "0"
			}
		}
		if change.Image != "" && a.Image == change.FormerImage {
			a.Image, changes = change.Image, append(changes, "another image")
		}
		return nil
	})
	return changes, err
}

// StageImage fails for a damaged image, and gives no tag.
func (p *Process) StageImage(_ context.Context, l ports.ImageLoad, _ func(ports.StoreProgress)) (ports.ImageLoaded, error) {
	return ports.ImageLoaded{}, p.w.call("StageImage", l.Node, func() error {
		if p.w.Damaged == l.Name {
			return errDamaged
		}
		return nil
	})
}

// PullImage succeeds only on a host that has the image: the world has no registry.
func (p *Process) PullImage(_ context.Context, image ports.RegistryImage) error {
	return p.w.call("PullImage", image.Node, func() error {
		if !slices.Contains(p.w.Images[image.Node], image.Reference) {
			return errors.New("manifest unknown")
		}
		return nil
	})
}

// Storage lists the containers and images of a host.
func (p *Process) Storage(_ context.Context, node string) (state.Storage, error) {
	if h := p.w.State().Host(node); h != nil && h.Storage != nil {
		return *h.Storage, nil
	}
	return state.Storage{}, nil
}

var _ ports.Objects = (*Process)(nil)

// Objects are the single objects of the swarm, as secret.NAME, each with how often it was made.
type Objects struct {
	Made map[string]int
	// Taken has another content than the backup's.
	Taken []string
}

// BringBack is ports.Objects'. It makes one after the other, and can be cut between any two.
func (p *Process) BringBack(_ context.Context, o ports.ObjectsBack, told func(done int)) error {
	if p.w.Objects.Made == nil {
		p.w.Objects.Made = map[string]int{}
	}
	for i, object := range o.Objects {
		name := o.Kind + "." + object.Name
		err := p.w.call("BringBack", o.Node, func() error {
			if slices.Contains(p.w.Objects.Taken, name) {
				return &ports.NameTakenError{Text: "another " + name + " was made"}
			}
			if a := p.w.Apps[object.Name]; a != nil && o.Kind == "service" {
				a.Spec = o.Backup
			}
			if p.w.Objects.Made[name] == 0 {
				p.w.Objects.Made[name]++
			}
			return nil
		})
		if err != nil {
			return err
		}
		told(i + 1)
	}
	return nil
}
