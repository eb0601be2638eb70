package simcluster

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// Schedules and their keys are recorded, but no timer fires. A script runs "backup run" in their place.

func (m *machine) removeSchedule(backup string) {
	m.records.Schedules = lists.Filter(m.records.Schedules, func(s state.HostSchedule) bool { return s.Backup != backup })
}

func (l *login) PutSchedule(ctx context.Context, s host.Schedule) error {
	return l.change(ctx, "PutSchedule", s.MachineID, s.Token, func(m *machine) {
		installed := state.HostSchedule{Cluster: s.Cluster, Backup: s.Backup, Declared: s.Declared, Version: s.Version,
			StoresIn: s.StoresIn, Protection: s.Protection, Timer: "active", Prints: map[string]string{}}
		for name, value := range s.Values {
			installed.Prints[name] = mustGet(host.Print(value))
		}
		if old := m.records.Schedule(s.Cluster, s.Backup); old != nil {
			for _, name := range lists.Filter(s.Keep, func(name string) bool { return old.Prints[name] != "" }) {
				installed.Prints[name] = old.Prints[name]
			}
		}
		installed.Credentials = lists.Filter(slices.Sorted(maps.Keys(installed.Prints)), state.IsCredential)
		if s.Rehearsal != nil {
			installed.Rehearsal = state.RehearsalPending
		}
		m.removeSchedule(s.Backup)
		m.records.Schedules = append(m.records.Schedules, installed)
	})
}

func (l *login) TakeSchedule(ctx context.Context, _, backup, machineID string, token uint64) error {
	return l.change(ctx, "TakeSchedule", machineID, token, func(m *machine) { m.removeSchedule(backup) })
}

func (*login) UploadHelpersForPlatforms(context.Context, []string) ([]byte, error) { return nil, nil }

func (l *login) RunPreflightCheck(ctx context.Context, _ host.Schedule) (host.RehearsalResult, error) {
	return host.RehearsalResult{}, l.ping(ctx, "Rehearse")
}

func (l *login) TrySchedule(ctx context.Context, s host.Schedule) (host.RehearsalResult, error) {
	return l.RunPreflightCheck(ctx, s)
}

func (l *login) RecordPreflightVerdict(ctx context.Context, s host.Schedule, verdict string) error {
	return l.change(ctx, "MarkSchedule", s.MachineID, s.Token, func(m *machine) {
		installed := m.records.Schedule(s.Cluster, s.Backup)
		installed.Rehearsal = verdict
		if nodes, isPartial := strings.CutPrefix(verdict, state.RehearsalPartial+" "); isPartial {
			installed.Rehearsal, installed.Untried = "", strings.Fields(nodes)
		}
	})
}

func (l *login) WriteAppliedProtection(ctx context.Context, _, _ string, record state.AppliedProtection) error {
	return l.do(ctx, "RecordProtection", func(m *machine) error {
		m.records.Protection = &record
		return nil
	})
}

func (l *login) EnsureScheduleKey(ctx context.Context, a host.ScheduleAccessGuard) (string, error) {
	key := state.ScheduleKey{Cluster: a.ClusterLabel, Backup: a.BackupLabel, Public: "ssh-ed25519 " + digest(a.ExpectedMachineID+a.BackupLabel)}
	return key.Public, l.change(ctx, "MakeKey", a.ExpectedMachineID, a.RunToken, func(m *machine) {
		if access := &m.records.Access; access.Key(a.ClusterLabel, a.BackupLabel) == nil {
			access.Keys = append(access.Keys, key)
		}
	})
}

func (l *login) RemoveScheduleKey(ctx context.Context, a host.ScheduleAccessGuard) error {
	return l.change(ctx, "RemoveKey", a.ExpectedMachineID, a.RunToken, func(m *machine) {
		m.records.Access.Keys = lists.Filter(m.records.Access.Keys, func(k state.ScheduleKey) bool { return k.Backup != a.BackupLabel })
	})
}

// setRoutes replaces a key's routes to one node.
func (l *login) setRoutes(ctx context.Context, a host.ScheduleAccessGuard, node string, routes ...state.Route) error {
	return l.change(ctx, "PutRoute", a.ExpectedMachineID, a.RunToken, func(m *machine) {
		if key := m.records.Access.Key(a.ClusterLabel, a.BackupLabel); key != nil {
			key.Routes = append(lists.Filter(key.Routes, func(r state.Route) bool { return r.Node != node }), routes...)
		}
	})
}

func (l *login) AddSSHRoute(ctx context.Context, a host.ScheduleAccessGuard, r state.Route, hostKeys []string) error {
	r.HostKeys = hostKeys
	return l.setRoutes(ctx, a, r.Node, r)
}

func (l *login) RemoveSSHRoute(ctx context.Context, a host.ScheduleAccessGuard, node string) error {
	return l.setRoutes(ctx, a, node)
}

// setGrants replaces the authorized keys of one schedule.
func (l *login) setGrants(ctx context.Context, a host.ScheduleAccessGuard, grants ...state.Grant) error {
	return l.change(ctx, "Grant", a.ExpectedMachineID, a.RunToken, func(m *machine) {
		others := lists.Filter(m.records.Access.Grants, func(g state.Grant) bool { return g.Backup != a.BackupLabel })
		m.records.Access.Grants = append(others, grants...)
	})
}

func (l *login) AuthorizeScheduleKey(ctx context.Context, a host.ScheduleAccessGuard, user, from, public string) (hostKeys []string, _ error) {
	line := state.AuthorizedKeysLine(a.ClusterLabel, a.BackupLabel, from, public)
	return []string{l.HostKey()}, l.setGrants(ctx, a, state.Grant{Cluster: a.ClusterLabel, Backup: a.BackupLabel, User: user, Line: line})
}

func (l *login) RevokeScheduleKey(ctx context.Context, a host.ScheduleAccessGuard) error {
	return l.setGrants(ctx, a)
}
