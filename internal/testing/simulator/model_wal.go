package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
)

// walModel is what the model knows of a database's commits and its stored WAL. Each write is one commit.
type walModel struct {
	// storesWAL is set while the point_in_time block names the service.
	storesWAL bool
	commits   []commit
	// walRuns are the successful runs whose WAL is intact.
	walRuns []walRun
	// hasDamagedWAL is set while no intact backup leads to the WAL that is stored next.
	hasDamagedWAL bool
}

type commit struct {
	name string
	at   time.Time
	// before are the writes that the database had then. They are nil if it lacked acknowledged ones.
	before []string
}

type walRun struct {
	// writes were acknowledged before the run.
	writes []string
	// lastBatch is the key of the newest archive after the run.
	lastBatch string
}

func (s *service) noteCommit(t Task, name string) {
	c := commit{name: name, at: time.Now()}
	if len(without(s.acknowledged, t.Files)) == 0 {
		c.before = t.writes()
	}
	s.commits = append(s.commits, c)
}

// recoverable returns the writes that a recovery must bring: those in the newest good backup, and in stored WAL.
func (s *service) recoverable() []string {
	if len(s.walRuns) == 0 {
		return s.backedUp
	}
	inWAL := intersection(s.walRuns[len(s.walRuns)-1].writes, s.acknowledged)
	return lists.SortedUnique(slices.Concat(s.backedUp, inWAL))
}

// writesAt returns the writes that a database has certainly had right before a time, and those that it has certainly
// lacked. Both are exact unless its data were replaced between the commits around that time.
func (s *service) writesAt(at time.Time) (had, lacked []string) {
	next := slices.IndexFunc(s.commits, func(c commit) bool { return !c.at.Before(at) })
	if next < 0 {
		next = len(s.commits)
	}
	names := lists.Map(s.commits, func(c commit) string { return c.name })
	if next == 0 || s.commits[next-1].before == nil {
		return nil, names[next:]
	}
	had = append(slices.Clone(s.commits[next-1].before), names[next-1])
	if next == len(s.commits) {
		return had, without(names, had)
	}
	following := s.commits[next].before
	if following == nil {
		return nil, names[next:]
	}
	return intersection(had, following), without(names, slices.Concat(had, following))
}

// requestedTime returns the time to which a plan was asked to restore a database with stored WAL.
func (p *savedPlan) requestedTime(s *service) (at time.Time, isTime bool) {
	at, err := time.Parse(time.RFC3339, flagValue(p.flags, "-restore="))
	return at, err == nil && s.storesWAL
}

// replaysAllWAL reports whether a request is one for which the manual promises all stored commits. It does not ask the
// plan, which may be wrong.
func (p *savedPlan) replaysAllWAL() bool {
	requested, hasWAL := cmdline.CutWAL(flagValue(p.flags, "-restore="))
	selectsData := slices.ContainsFunc(p.flags, func(flag string) bool {
		return strings.HasPrefix(flag, "-only=") && flag != "-only=missing"
	})
	return requested == "" || hasWAL || requested == "latest" && !selectsData
}
