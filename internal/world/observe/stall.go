package observe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// followerLagThreshold is how much older than the leader's last raft write a follower's may be, before the follower is
// suspected of lagging.
const followerLagThreshold = 5 * time.Second

// detectStalledSwarm detects, without writing to the swarm, that a swarm has a leader but commits nothing. It then sets
// s.Stall and clears s.Swarm, because the reports of such a leader are as unreliable as those of a deposed one.
//
// The leader's own disk does not show a stall: its commit index lags by one entry in a healthy swarm too, and it
// proposes one entry at a time. So the evidence is raft's own rule: the leader's last entry is not on a quorum of the
// managers, and the logs that lack it do not grow. In a busy swarm, those logs do grow. Logs are read only if the
// files' modification times suggest a lag, and a log that can't be read counts as complete.
func (l *look) detectStalledSwarm(ctx context.Context, rows []row, s *state.State) {
	if s.Swarm == nil || l.ports.survey == nil {
		return
	}
	leader, followers, spare := leaderAndFollowers(s)
	if leader == nil {
		return
	}
	behind := slices.DeleteFunc(followers, func(h *state.Host) bool { return !appearsToLagLeader(h, leader) })
	if len(behind) <= spare {
		return
	}
	r := &rows[slices.IndexFunc(rows, func(r row) bool { return r.host.Name == leader.Name })]
	// The leader's log is read first, so that a follower that keeps up has at least the same entries.
	leaderDir := l.swarmDirWithRaftLog(ctx, *leader)
	leaderLog := undamagedRaftReport(leaderDir)
	if leaderLog == nil {
		return
	}
	first := l.readRaftLogs(ctx, behind)
	behind = slices.DeleteFunc(behind, func(h *state.Host) bool { return !followerLogEndsBeforeLeaderLog(first[h], leaderLog) })
	if len(behind) <= spare {
		return
	}
	if wait.Sleep(ctx, l.o.StallTime) != nil {
		return
	}
	second := l.readRaftLogs(ctx, behind)
	behind = slices.DeleteFunc(behind, func(h *state.Host) bool {
		return !followerLogEndsBeforeLeaderLog(second[h], leaderLog) || second[h].Index != first[h].Index
	})
	if len(behind) <= spare || l.leaderHasCommittedAfter(ctx, *r, leaderLog.Index) {
		return
	}
	r.host.SwarmDir = leaderDir // The log is large, so it is kept instead of being read again.
	s.Stall = &state.Stall{Leader: leader.Name}
	s.Stall.Behind = lists.Map(behind, func(h *state.Host) string { return h.Name })
	s.Swarm = nil
	s.SwarmProblem = &state.Problem{
		Code: diag.Stalled, Remedy: diag.Remedy(diag.Stalled),
		Text: fmt.Sprintf("%s is the leader, but the swarm commits no writes: its Raft log does not reach %s, "+
			"and the quorum depends on that", leader.Name, strings.Join(s.Stall.Behind, " and ")),
	}
}

// leaderHasCommittedAfter queries the leader again, and reports whether it shows an object that was written after the raft
// entry index. That disproves a stall, whatever the logs on the disks show.
func (l *look) leaderHasCommittedAfter(ctx context.Context, leader row, index uint64) bool {
	if m, ok := l.ports.machine(leader.host.Name); ok && leader.good() {
		l.account(ctx, m, &leader)
	}
	return leader.good() && leader.account.VersionIndex > index
}

// leaderAndFollowers returns the hosts of the swarm's leader and of its reachable followers, and how many followers the
// quorum can lose. It omits managers whose raft directory was not observed. leader is nil unless the swarm has exactly
// one leader.
func leaderAndFollowers(s *state.State) (leader *state.Host, followers []*state.Host, spare int) {
	leaders := 0
	for _, n := range s.Swarm.Nodes {
		if n.Leader {
			leaders++
		}
		at := slices.IndexFunc(s.Hosts, func(h state.Host) bool {
			return h.SwarmDir.NodeID == n.ID && h.SwarmDir.HasRaft
		})
		switch {
		case at < 0 || !n.Reachable():
		case n.Leader:
			leader = &s.Hosts[at]
		default:
			followers = append(followers, &s.Hosts[at])
		}
	}
	if leaders != 1 {
		return nil, nil, 0
	}
	slices.SortFunc(followers, func(a, b *state.Host) int { return strings.Compare(a.Name, b.Name) })
	up, managers := state.CountManagers(s.Swarm.Nodes)
	return leader, followers, up - state.Majority(managers)
}

// appearsToLagLeader reports whether the raft files of the follower h suggest that it lags behind the leader: they lack
// a snapshot, or were last written much earlier.
func appearsToLagLeader(h, leader *state.Host) bool {
	written := func(h *state.Host) time.Time { return h.SwarmDir.RaftChangedAt.Add(-h.ClockSkew) }
	lacksSnapshot := leader.SwarmDir.SnapshotBytes > 0 && h.SwarmDir.SnapshotBytes == 0
	return lacksSnapshot || written(leader).Sub(written(h)) > followerLagThreshold
}

// followerLogEndsBeforeLeaderLog reports whether a follower's raft log was read and ends before the leader's. It returns false
// for a log of a later term, whose manager follows another leader.
func followerLogEndsBeforeLeaderLog(log, leader *state.RaftReport) bool {
	if log == nil {
		return false
	}
	return log.Index < leader.Index && log.VotedTerm <= leader.VotedTerm
}

// swarmDirWithRaftLog reads a host's raft log, and returns the host's swarm directory with the log's report added.
func (l *look) swarmDirWithRaftLog(ctx context.Context, h state.Host) state.SwarmDir {
	if m, ok := l.ports.machine(h.Name); ok {
		l.surveyOne(ctx, m, &h)
	}
	return h.SwarmDir
}

// undamagedRaftReport returns the report of a swarm directory's raft log, or nil if the log could not be read to its
// end.
func undamagedRaftReport(d state.SwarmDir) *state.RaftReport {
	if d.Raft == nil || d.Raft.Damage != nil {
		return nil
	}
	return d.Raft
}

// readRaftLogs reads the hosts' raft logs concurrently, and returns the reports by host. A report is nil if the log
// could not be read to its end.
func (l *look) readRaftLogs(ctx context.Context, hosts []*state.Host) map[*state.Host]*state.RaftReport {
	logs := map[*state.Host]*state.RaftReport{}
	read := func(h *state.Host) *state.RaftReport { return undamagedRaftReport(l.swarmDirWithRaftLog(ctx, *h)) }
	for i, log := range parallel.Map(hosts, parallel.Unlimited, read) {
		logs[hosts[i]] = log
	}
	return logs
}
