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

// trailsBy is how much older than the leader's last raft write a follower's may be, before the follower is suspected of
// lagging.
const trailsBy = 5 * time.Second

// stall detects, without writing to the swarm, that a swarm has a leader but commits nothing. It then sets s.Stall and
// clears s.Swarm, because the reports of such a leader are as unreliable as those of a deposed one.
//
// The leader's own disk does not show a stall: its commit index lags by one entry in a healthy swarm too, and it
// proposes one entry at a time. So the evidence is raft's own rule: the leader's last entry is not on a quorum of the
// managers, and the logs that lack it do not grow. In a busy swarm, those logs do grow. Logs are read only if the
// files' modification times suggest a lag, and a log that can't be read counts as complete.
func (l *look) stall(ctx context.Context, rows []row, s *state.State) {
	if s.Swarm == nil || l.ports.survey == nil {
		return
	}
	leader, followers, spare := votingHosts(s)
	if leader == nil {
		return
	}
	behind := slices.DeleteFunc(followers, func(h *state.Host) bool { return !trails(h, leader) })
	if len(behind) <= spare {
		return
	}
	r := &rows[slices.IndexFunc(rows, func(r row) bool { return r.host.Name == leader.Name })]
	// The leader's log is read first, so that a follower that keeps up has at least the same entries.
	surveyed := l.surveyed(ctx, *leader)
	last := wholeLog(surveyed)
	if last == nil {
		return
	}
	first := l.logs(ctx, behind)
	behind = slices.DeleteFunc(behind, func(h *state.Host) bool { return !lacks(first[h], last) })
	if len(behind) <= spare {
		return
	}
	if wait.Sleep(ctx, l.o.StallTime) != nil {
		return
	}
	second := l.logs(ctx, behind)
	behind = slices.DeleteFunc(behind, func(h *state.Host) bool {
		return !lacks(second[h], last) || second[h].Index != first[h].Index
	})
	if len(behind) <= spare || l.commitsBeyond(ctx, *r, last.Index) {
		return
	}
	r.host.SwarmDir = surveyed // The log is large, so it is kept instead of being read again.
	s.Stall = &state.Stall{Leader: leader.Name}
	s.Stall.Behind = lists.Map(behind, func(h *state.Host) string { return h.Name })
	s.Swarm = nil
	s.SwarmProblem = &state.Problem{
		Code: diag.Stalled, Remedy: diag.Remedy(diag.Stalled),
		Text: fmt.Sprintf("%s leads, but the swarm commits no writes: its log does not get to %s, "+
			"and the quorum depends on that", leader.Name, strings.Join(s.Stall.Behind, " and ")),
	}
}

// commitsBeyond queries the leader r again, and reports whether it shows an object that was written after the raft
// entry index. That disproves a stall, whatever the logs on the disks show.
func (l *look) commitsBeyond(ctx context.Context, r row, index uint64) bool {
	if m, ok := l.ports.machine(r.host.Name); ok && r.good() {
		l.account(ctx, m, &r)
	}
	return r.good() && r.account.VersionIndex > index
}

// votingHosts returns the hosts of the swarm's leader and of its reachable followers, and how many followers the quorum
// can lose. It omits managers whose raft directory was not observed. leader is nil unless the swarm has exactly one
// leader.
func votingHosts(s *state.State) (leader *state.Host, followers []*state.Host, spare int) {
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

// trails reports whether the raft files of the follower h suggest that it lags behind the leader: they lack a snapshot,
// or were last written much earlier.
func trails(h, leader *state.Host) bool {
	written := func(h *state.Host) time.Time { return h.SwarmDir.RaftChangedAt.Add(-h.ClockSkew) }
	lacksSnapshot := leader.SwarmDir.SnapshotBytes > 0 && h.SwarmDir.SnapshotBytes == 0
	return lacksSnapshot || written(leader).Sub(written(h)) > trailsBy
}

// lacks reports whether a follower's raft log was read and ends before the leader's. It returns false for a log of a
// later term, whose manager follows another leader.
func lacks(log, leader *state.RaftReport) bool {
	if log == nil {
		return false
	}
	return log.Index < leader.Index && log.VotedTerm <= leader.VotedTerm
}

// surveyed reads a host's raft log, and returns the host's swarm directory with the log's report added.
func (l *look) surveyed(ctx context.Context, h state.Host) state.SwarmDir {
	if m, ok := l.ports.machine(h.Name); ok {
		l.surveyOne(ctx, m, &h)
	}
	return h.SwarmDir
}

// wholeLog returns the report of a swarm directory's raft log, or nil if the log could not be read to its end.
func wholeLog(d state.SwarmDir) *state.RaftReport {
	if d.Raft == nil || d.Raft.Damage != nil {
		return nil
	}
	return d.Raft
}

// logs reads the hosts' raft logs concurrently, and returns the reports by host. A report is nil if the log could not
// be read to its end.
func (l *look) logs(ctx context.Context, hosts []*state.Host) map[*state.Host]*state.RaftReport {
	logs := map[*state.Host]*state.RaftReport{}
	read := func(h *state.Host) *state.RaftReport { return wholeLog(l.surveyed(ctx, *h)) }
	for i, log := range parallel.Map(hosts, parallel.All, read) {
		logs[hosts[i]] = log
	}
	return logs
}
