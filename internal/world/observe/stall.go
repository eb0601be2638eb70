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

// trailsBy is how much earlier than the leader's a follower's log was last written, before that is a hint.
const trailsBy = 5 * time.Second

// stall finds out whether a swarm that has a leader commits nothing, without a write. What such a leader reports
// is no account of the swarm, as little as what a deposed one reports.
//
// The leader's own disk does not show it: its commit index lags by one entry in a healthy swarm, too, and it
// proposes one entry at a time. So the evidence is raft's own rule: the leader's last entry is not on a quorum,
// and the logs that lack it do not grow. In a busy swarm they grow. Logs are read only after a hint from the
// files' times, and a log that can't be read counts as complete.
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
	surveyed := l.surveyed(ctx, *leader) // before the others, which are then as far unless they are behind
	last := wholeLog(surveyed)
	if last == nil {
		return
	}
	first := l.logs(ctx, behind)
	if behind = slices.DeleteFunc(behind, func(h *state.Host) bool { return !lacks(first[h], last) }); len(behind) <= spare {
		return
	}
	if wait.Sleep(ctx, l.o.StallTime) != nil {
		return
	}
	second := l.logs(ctx, behind)
	behind = slices.DeleteFunc(behind, func(h *state.Host) bool { return !lacks(second[h], last) || second[h].Index != first[h].Index })
	if len(behind) <= spare || l.commitsBeyond(ctx, *r, last.Index) {
		return
	}
	r.host.SwarmDir = surveyed // it is large, and is not read again
	s.Stall = &state.Stall{Leader: leader.Name}
	s.Stall.Behind = lists.Map(behind, func(h *state.Host) string { return h.Name })
	s.Swarm, s.SwarmProblem = nil, &state.Problem{Code: diag.Stalled, Remedy: diag.Remedy(diag.Stalled),
		Text: fmt.Sprintf("%s leads, but the swarm commits no writes: its log does not get to %s, and the quorum depends on that",
			leader.Name, strings.Join(s.Stall.Behind, " and "))}
}

// commitsBeyond reports whether the leader shows an object that was written after an entry, whatever the disks say.
func (l *look) commitsBeyond(ctx context.Context, r row, index uint64) bool {
	if m, ok := l.ports.machine(r.host.Name); ok && r.good() {
		l.account(ctx, m, &r)
	}
	return r.good() && r.account.VersionIndex > index
}

// votingHosts returns the hosts of the only leader and of the followers that it reaches, as far as their disks
// were observed, and how many followers the quorum can do without.
func votingHosts(s *state.State) (leader *state.Host, followers []*state.Host, spare int) {
	leaders := 0
	for _, n := range s.Swarm.Nodes {
		if n.Leader {
			leaders++
		}
		at := slices.IndexFunc(s.Hosts, func(h state.Host) bool { return h.SwarmDir.NodeID == n.ID && h.SwarmDir.HasRaft })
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

// trails reports whether a follower's files hint that it is behind the leader.
func trails(h, leader *state.Host) bool {
	written := func(h *state.Host) time.Time { return h.SwarmDir.RaftChangedAt.Add(-h.ClockSkew) }
	lacksSnapshot := leader.SwarmDir.SnapshotBytes > 0 && h.SwarmDir.SnapshotBytes == 0
	return lacksSnapshot || written(leader).Sub(written(h)) > trailsBy
}

// lacks reports whether a log was read and ends before the leader's. One of a later term follows another leader.
func lacks(log, leader *state.RaftReport) bool {
	return log != nil && log.Index < leader.Index && log.VotedTerm <= leader.VotedTerm
}

// surveyed returns a host's swarm directory with its log read.
func (l *look) surveyed(ctx context.Context, h state.Host) state.SwarmDir {
	if m, ok := l.ports.machine(h.Name); ok {
		l.surveyOne(ctx, m, &h)
	}
	return h.SwarmDir
}

// wholeLog is nil where the log could not be read to its end.
func wholeLog(d state.SwarmDir) *state.RaftReport {
	if d.Raft == nil || d.Raft.Damage != nil {
		return nil
	}
	return d.Raft
}

// logs reads the hosts' logs side by side.
func (l *look) logs(ctx context.Context, hosts []*state.Host) map[*state.Host]*state.RaftReport {
	logs := map[*state.Host]*state.RaftReport{}
	for i, log := range parallel.Map(hosts, parallel.All, func(h *state.Host) *state.RaftReport { return wholeLog(l.surveyed(ctx, *h)) }) {
		logs[hosts[i]] = log
	}
	return logs
}
