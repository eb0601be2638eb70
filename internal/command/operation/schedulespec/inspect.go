package schedulespec

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/schema"
)

// AddScheduleDriftToObservation adds to an observation how its installed schedules differ from the declared ones.
func AddScheduleDriftToObservation(ctx context.Context, ws *workspace.Workspace, st *state.State) {
	markStaleInstalledValues(ws, st)
	readSchedulesOfEarlierReleases(ctx, ws, st)
	markSkippedPreflightChecksDue(st)
	markSchedulesWithOutdatedLogins(ctx, ws, st)
}

// markStaleInstalledValues marks the installed values that differ from those on this machine, and removes their fingerprints from
// the observation. Values that this machine lacks are not compared.
func markStaleInstalledValues(ws *workspace.Workspace, st *state.State) {
	for i := range st.Hosts {
		for k := range st.Hosts[i].Schedules {
			installed := &st.Hosts[i].Schedules[k]
			fingerprints := installed.Prints
			installed.Prints, installed.Stale = nil, nil
			if installed.Cluster != ws.Config().Cluster.Name {
				continue
			}
			if isScheduledRun := ws.ScheduleNodeName != ""; !isScheduledRun { // each schedule may have its own key
				installed.OtherCredentials = otherCredentialNames(installed, fingerprints)
			}
			if wanted, err := BuildInstallation(ws, st, installed.Backup); err == nil { // it fails for an undeclared schedule
				installed.Stale = staleValueNames(fingerprints, wanted)
			}
		}
	}
}

// staleValueNames returns the sorted names of the values that installing a schedule again would change or remove.
func staleValueNames(fingerprints map[string]string, wanted reach.ScheduleInstallation) []string {
	var names []string
	values := map[string][]byte{}
	maps.Copy(values, wanted.SecretValues)
	for repositoryName, key := range wanted.SignKeysByRepository {
		values[host.SignKeyValue(repositoryName)] = key
	}
	for name, value := range values {
		if !host.Printed(fingerprints[name], value) {
			names = append(names, name)
		}
	}
	for name := range fingerprints {
		if _, isWanted := values[name]; !isWanted && strings.HasPrefix(name, InputVariableKeyPrefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

const oldScheduleTimeout = 30 * time.Second

// readSchedulesOfEarlierReleases finds the repository and the protection of the schedules that earlier releases have
// installed. Those schedules do not record them, so their configuration is read. If that fails, both stay unknown.
func readSchedulesOfEarlierReleases(ctx context.Context, ws *workspace.Workspace, st *state.State) {
	ctx, cancel := context.WithTimeout(ctx, oldScheduleTimeout)
	defer cancel()
	for i := range st.Hosts {
		for k := range st.Hosts[i].Schedules {
			installed := &st.Hosts[i].Schedules[k]
			h, isConnected := ws.Host(st.Hosts[i].Name)
			isKnown := installed.StoresIn != "" && installed.Protection != nil
			if !isConnected || isKnown || installed.Cluster != ws.Config().Cluster.Name {
				continue
			}
			files, err := h.ScheduleFiles(ctx, installed.Cluster, installed.Backup)
			if err != nil {
				continue
			}
			if cfg := installedConfig(ctx, files); cfg != nil && cfg.Backup(installed.Backup) != nil {
				installed.StoresIn = cmp.Or(installed.StoresIn, repositoryLocation(cfg, installed.Backup))
				installed.Protection = protection.Summarize(cfg, cfg.Backup(installed.Backup))
			}
		}
	}
}

// installedConfig loads a schedule's configuration as its runs do, or returns nil. The files stay in memory.
func installedConfig(ctx context.Context, files map[string][]byte) *schema.Config {
	dir, err := privatedir.New(ctx, "schedule")
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }()
	opts := schema.Options{Environ: []string{}}
	for name, text := range files {
		if variable, is := strings.CutPrefix(name, "values/"+InputVariableKeyPrefix); is {
			opts.Inputs = append(opts.Inputs, schema.Input{Name: variable, Value: string(text)})
			continue
		}
		if variable, is := strings.CutPrefix(name, "values/"); is {
			opts.Environ = append(opts.Environ, variable+"="+string(text))
			continue
		}
		file := filepath.Join(dir.Dir(), filepath.FromSlash(name))
		if os.MkdirAll(filepath.Dir(file), 0o700) != nil || os.WriteFile(file, text, 0o600) != nil {
			return nil
		}
	}
	cfg, _ := schema.Load(filepath.Join(dir.Dir(), "config"), opts)
	return cfg
}

// markSkippedPreflightChecksDue makes a schedule's preflight check due again once a node answers that it had to skip.
func markSkippedPreflightChecksDue(st *state.State) {
	for _, h := range st.Hosts {
		for i := range h.Schedules {
			if slices.ContainsFunc(h.Schedules[i].Untried, func(node string) bool { return wasReached(st, node) }) {
				h.Schedules[i].Rehearsal = state.RehearsalPartial
			}
		}
	}
}
