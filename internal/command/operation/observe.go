package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Observe looks at the hosts, the swarm and the repositories.
func (s *Session) Observe(ctx context.Context) (*state.State, error) {
	return s.ObserveWith(ctx, observe.Options{})
}

var _ ports.EngineObserver = (*Session)(nil)

// ObserveEngines is Observe with the hosts' recent probes.
func (s *Session) ObserveEngines(ctx context.Context) (*state.State, error) {
	return s.Observe(host.WithRecentProbes(ctx))
}

var _ ports.StorageObserver = (*Session)(nil)

// ObserveStorage is Observe with the hosts' volumes, images and paths.
func (s *Session) ObserveStorage(ctx context.Context) (*state.State, error) {
	return s.ObserveWith(ctx, observe.Options{Storage: true})
}

// ObserveHolders is Observe, and asks the engines for the containers with which
// recoveries hold volumes.
func (s *Session) ObserveHolders(ctx context.Context) (*state.State, error) {
	return s.ObserveWith(ctx, observe.Options{VolumeHolders: true})
}

// ObserveWith is Observe with options that say what else is looked at.
func (s *Session) ObserveWith(ctx context.Context, o observe.Options) (*state.State, error) {
	o.Now, o.SeenRepositories, o.DataRoots, o.Slow, o.Deaf = s.Now, catalog.SeenRepositories(s.journal), maps.Clone(s.roots), s.waitsFor, &s.deaf
	o.Manifests, o.Upkeep, o.OpenStore = &s.manifests, s.upkeep, s.OpenStore
	o.Drilled = s.drilled
	earlier := s.readCensus()
	st, err := observe.Read(ctx, s.cfg, s.pool, o)
	if err == nil && s.FollowMove(ctx, st) {
		st, err = observe.Read(ctx, s.cfg, s.pool, o)
	}
	switch {
	case st == nil || st.Swarm != nil:
		s.firstLook = time.Time{}
	case st.Stall != nil && (s.seen == nil || s.seen.Stall == nil): // to read large logs takes a while
		s.firstLook = s.Now().Add(-lookedBefore)
	case s.firstLook.IsZero():
		s.firstLook = st.ObservedAt.Add(-lookedBefore)
	}
	if st != nil {
		s.seen, st.FirstLookedAt = st, s.firstLook
		if o.Storage {
			s.inventoried = st
		}
		s.addEarlierTasks(st)
		for _, h := range st.Hosts {
			if h.Engine.DataRoot != "" {
				if s.roots == nil {
					s.roots = map[string]string{}
				}
				s.roots[h.Name] = h.Engine.DataRoot
			}
		}
		isLost := st.Swarm == nil && slices.ContainsFunc(st.Hosts, func(h state.Host) bool { return h.Looked == state.Present && h.Fresh() })
		if isLost || slices.ContainsFunc(st.Repositories, catalog.LooksEmptied) {
			s.SuggestAsOfOnce(ctx)
		}
		s.takeCensus(earlier, st.Repositories)
		s.extensions().Schedules.Inspect(ctx, st)
		s.compareLogins(ctx, st)
	}
	return st, err
}

// waitsFor says once of each host that answers slowly that it is waited for.
func (s *Session) waitsFor(node string, patience time.Duration) {
	if _, told := s.slow.LoadOrStore(node, true); !told {
		s.Noticef("%s answers slowly. requeen waits up to %s without progress (connection { timeout }).\n", node, schema.FormatDuration(patience))
	}
}

// lookedBefore is for how long this cluster has been looked at when the program
// begins; only the end-to-end tests set it.
var lookedBefore time.Duration

// SaveObservation observes the cluster, and writes what a plan needs of it to the file out.
func (s *Session) SaveObservation(ctx context.Context, out string) error {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if err := s.Open(); err != nil {
		return err
	}
	if err := s.checkOut(out); err != nil {
		return err
	}
	// The containers are looked at in any case: a plan of the file may be asked
	// for a restore.
	_, st, planErr := s.settled(ctx, Request{}, observe.Options{Containers: true, Links: true, Storage: true, SizeTime: planSizeTime}, false)
	if st == nil {
		return planErr
	}
	if err := statefile.Write(out, observe.Recorded(st), s.Version); err != nil {
		return err
	}
	d := plan.FindDrift(s.cfg, st, st.ObservedAt)
	fmt.Fprintf(s.Out, "Cluster %s is %s. %s\n", d.Cluster, d.Condition.Name, d.Condition.Reason)
	terminal.ScreenOf(s.Out).Unseen(d.Unseen)
	fmt.Fprintf(s.Out, "Saved in %s. To plan from it: requeen plan -state %s\n", out, out)
	return planErr
}

// readRecorded reads the observation of the option State, as the configuration's own would have seen it.
func (s *Session) readRecorded() error {
	o, err := statefile.Read(s.State)
	if err == nil {
		s.recorded, err = observe.Declared(s.cfg, o.Observed())
	}
	return err
}

func (s *Session) observation() view.Observation {
	return view.Observation{File: s.State, At: s.recorded.ObservedAt, Now: s.Now()}
}

// showRecorded says from which file a plan is made, and how old that is.
func (s *Session) showRecorded() {
	if s.recorded != nil {
		terminal.ScreenOf(s.Out).Observation(s.observation())
	}
}

// recordedLines are the same for programs.
func (s *Session) recordedLines() []any {
	if s.recorded == nil {
		return nil
	}
	return []any{s.observation().Line()}
}

// planOfFile is the plan of an observation that a file holds. One that would give a node a label whose value the file
// hides can't be made of it.
func (s *Session) planOfFile(w Request) (*plan.Plan, error) {
	p, err := s.planned(s.recorded, s.recorded.ObservedAt, w)
	if err != nil {
		return nil, err
	}
	for _, step := range p.Steps {
		var labels map[string]string
		if step.Change != nil {
			labels = step.Change.Labels
		}
		if step.Join != nil && labels == nil {
			labels = step.Join.Labels
		}
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			if labels[key] == state.HiddenLabel {
				return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("The plan needs the label %q of %s, which the observation hides", key, step.Node),
					Detail: "The label looks like a password or a key, so its value is not in the file. The node would lose it. Nothing was planned.",
					Remedy: "plan where the hosts can be reached: requeen plan"}
			}
		}
	}
	return p, nil
}

// ObserveRepositories contacts no host.
func (s *Session) ObserveRepositories(ctx context.Context) []state.Repository {
	return observe.Repositories(ctx, s.cfg, observe.Options{Now: s.Now, OpenStore: s.OpenStore, SeenRepositories: catalog.SeenRepositories(s.journal), Manifests: &s.manifests})
}
