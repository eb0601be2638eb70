package status_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// TestDataAsides: what a restore of data set aside goes only when somebody says that
// nothing of it is missed, and never while the restore is under way.
func TestDataAsides(t *testing.T) {
	const id = "20250310T020000Z-c0ffee"
	for name, c := range map[string]struct {
		change     func(*status.Input, *state.SetAside)
		superseded bool
		says       string
	}{
		"restored":             {nil, true, "-without-copy"},
		"only the differences": {nil, true, "may not be a full copy"},
		"unfinished":           {func(_ *status.Input, a *state.SetAside) { a.Unfinished = true }, false, "has not finished"},
		"left behind":          {func(_ *status.Input, a *state.SetAside) { a.IsLeftBehind = true }, true, "a service has left behind"},
		"half left behind":     {func(_ *status.Input, a *state.SetAside) { a.IsLeftBehind, a.Unfinished = true, true }, false, "split between the two directories"},
		"another cluster's":    {func(_ *status.Input, a *state.SetAside) { a.Cluster = "other" }, false, `cluster "other"`},
		"services wait": {func(in *status.Input, _ *state.SetAside) {
			in.State.Swarm.Services = []state.ServiceScale{{Name: "db", Waits: id + " b local replace volume.pgdata"}}
		}, false, "are still waiting"},
		"the swarm knows of it": {func(in *status.Input, _ *state.SetAside) {
			in.State.Swarm.Restores = []state.RestoreRecord{{ID: id, Backup: "b", Sources: []string{"volume.pgdata"}}}
		}, false, "are still waiting"},
	} {
		t.Run(name, func(t *testing.T) {
			var in status.Input
			judged(t, "fresh", func(i *status.Input) {
				place := "/var/lib/docker/volumes/pgdata/_data"
				a := state.SetAside{Path: place + ".requeen-" + id + ".volume.pgdata", DataOf: place, Restore: id + ".volume.pgdata", Cluster: "prod"}
				if c.change != nil {
					c.change(i, &a)
				}
				host(i, "m2").SetAsides = []state.SetAside{a}
				in = *i
			})
			if r, err := status.Judge(in); err != nil || !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
				return strings.Contains(f.Text, ".volume.pgdata on m2 holds an application's data.")
			}) {
				t.Errorf("%v; %+v", err, r)
			}
			list := status.Asides(in.Config, in.State)
			if len(list) != 1 || list[0].Superfluous || list[0].Superseded != c.superseded || !strings.Contains(list[0].Why+" "+list[0].Remedy, c.says) {
				t.Errorf("got %+v", list)
			}
		})
	}
}
