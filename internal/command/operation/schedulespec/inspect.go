package schedulespec

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// AddScheduleDriftToObservation adds to an observation how its installed schedules differ from the declared ones.
func AddScheduleDriftToObservation(ctx context.Context, ws *workspace.Workspace, st *state.State) {
	markStaleInstalledValues(ws, st)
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
