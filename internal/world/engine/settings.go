package engine

import (
	"cmp"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// settingsOf gives the settings of a swarm as GET /swarm tells them. A task
// history of 0 is a setting, so that its absence is told by a pointer alone;
// elsewhere 0 is what engines send for a value that was never set.
func settingsOf(cluster swarm.Swarm) *state.SwarmSettings {
	spec, defaults := cluster.Spec, state.DefaultSwarmSettings()
	s := &state.SwarmSettings{
		TaskHistoryLimit:           defaults.TaskHistoryLimit,
		CertExpiry:                 cmp.Or(spec.CAConfig.NodeCertExpiry, defaults.CertExpiry),
		SnapshotInterval:           cmp.Or(spec.Raft.SnapshotInterval, defaults.SnapshotInterval),
		LogEntriesForSlowFollowers: cmp.Or(spec.Raft.LogEntriesForSlowFollowers, defaults.LogEntriesForSlowFollowers),
		HeartbeatTick:              cmp.Or(spec.Raft.HeartbeatTick, defaults.HeartbeatTick),
		ElectionTick:               cmp.Or(spec.Raft.ElectionTick, defaults.ElectionTick),
		DispatcherHeartbeat:        cmp.Or(spec.Dispatcher.HeartbeatPeriod, defaults.DispatcherHeartbeat),
		DataPathPort:               cmp.Or(cluster.DataPathPort, defaults.DataPathPort),
		DefaultAddrPool:            cluster.DefaultAddrPool,
		DefaultAddrPoolMaskLength:  cluster.SubnetSize,
	}
	if limit := spec.Orchestration.TaskHistoryRetentionLimit; limit != nil {
		s.TaskHistoryLimit = *limit
	}
	return s
}
