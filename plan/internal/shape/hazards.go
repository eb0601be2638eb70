package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/schema"
)

func (p *Planner) LeaveHazard(s document.Step) {
	if entry := p.Cluster.Membership.SwarmEntryByID(s.Entry); entry != nil && entry.RunningTasks > 0 {
		p.AddHazard(diag.TasksOnManager, s.ID, s.Node, "%s on %s and %s when it leaves", words.Capital(words.Count(entry.RunningTasks, "task runs", "tasks run")), s.Where(), words.Plural(entry.RunningTasks, "ends", "end"))
	}
}

func (p *Planner) SettingsHazards(s document.Step) {
	p.autolockHazard(s)
	if s.Settings.HeartbeatTick != nil || s.Settings.ElectionTick != nil {
		p.AddHazard(diag.TicksAreEngines, s.ID, s.Node, "This changes the ticks in the swarm's settings only. "+
			"Each manager keeps using the values from its own Docker configuration")
	}
}

// SpareHazard tells that no manager may fail from a step on, where that is news.
func (p *Planner) SpareHazard(s document.Step) {
	if !s.Shapes() || s.Join != nil && s.Join.Role != schema.RoleManager {
		return
	}
	m, before := s.Margin, p.InitialQuorumMargin
	if s.ID > 1 {
		before = p.Plan.Steps[s.ID-2].Margin
	}
	switch {
	case m == before || m.Spare > 0:
	case p.Plan.Creates() && m.Managers < len(p.Cluster.Membership.Managers()): // nothing runs yet
	case m.Managers == 1:
		p.AddHazard(diag.SingleManager, s.ID, s.Node, "After this step the swarm has only one manager. If its host dies, only the backups are left")
	case before.Spare == 0 && m.Managers < before.Managers: // one that was down goes: it was so before
	default:
		p.AddHazard(diag.NoSpareManager, s.ID, s.Node, "After this step %d of %d managers are up, which is just enough. If one more fails, nothing can be deployed until it is back", m.Up, m.Managers)
	}
}

// VersionHazard names the nodes that join with another release of the engine than a manager has.
func (p *Planner) VersionHazard() {
	var managers, others []string
	for _, v := range p.Cluster.Quorum.Voters {
		if v.Entry != nil && v.Up && v.Entry.EngineVersion != "" {
			managers = lists.AppendIfAbsent(managers, state.EngineMajorMinor(v.Entry.EngineVersion))
		}
	}
	for _, s := range p.Plan.Steps {
		if s.Kind != document.Init && s.Kind != document.Join {
			continue
		}
		switch release := state.EngineMajorMinor(p.Cluster.Membership.Node(s.Node).Host.Engine.Version); {
		case release == "":
		case s.Kind == document.Init:
			managers = []string{release}
		case slices.ContainsFunc(managers, func(other string) bool { return other != release }):
			others = append(others, s.Node+" with Docker "+release)
		}
	}
	if len(others) > 0 {
		p.AddHazard(diag.EngineDiffers, 0, "", "The managers run Docker %s, but the plan joins %s", words.List(managers),
			words.Some(others))
	}
}

func (p *Planner) RemovalHazard(s document.Step) {
	entry := p.Cluster.Membership.SwarmEntryByID(s.Entry)
	if !s.Shapes() || entry == nil || s.Risk == document.Safe {
		return
	}
	text := fmt.Sprintf("%s (node %s) is removed by force, and can't rejoin with its old certificate", s.Where(), s.Entry)
	p.AddHazard(diag.EntryRemoved, s.ID, s.Node, "%s", text)
}

func (p *Planner) autolockHazard(s document.Step) {
	switch on := s.Settings.Autolock; {
	case on == nil:
	case !*on:
		p.AddHazard(diag.AutolockOff, s.ID, s.Node, "Auto-lock is turned off. Anyone who gets a manager's disk can then read the swarm's secrets")
	case s.KeyTo == nil:
		_, lacking := p.hosts.RotatedUnlockKeyDestination()
		text := "Auto-lock is turned on, but the new unlock key is not saved anywhere, because " + lacking
		if p.Cluster.Declared.Cluster.UnlockKey.Set() {
			text += ", and cluster.unlock_key holds a different key"
		}
		p.AddHazard(diag.UnlockKeyToFetch, s.ID, s.Node, "%s. Save it while a manager is up. On a manager: docker swarm unlock-key", text)
	}
}

// StrangerHazard names the nodes of the swarm that are not declared and stay. Managers
// among them are told one by one, since they count for the quorum. Where no worker is
// declared the configuration is about the managers, and workers are no news.
func (p *Planner) StrangerHazard() {
	if p.Cluster.Declared.Cluster.PruneNodes || len(p.Cluster.Membership.Workers()) == 0 {
		return
	}
	var list []string
	for _, m := range p.Cluster.Drift.UndeclaredEntries() {
		if !cluster.IsVoter(m) {
			list = append(list, cmp.Or(m.Hostname, m.ID))
		}
	}
	if len(list) > 0 {
		p.AddHazard(diag.UndeclaredNode, 0, "", "%s of the swarm %s not in the configuration: %s", words.Count(len(list), "node", "nodes"), words.Plural(len(list), "is", "are"), words.Some(list))
	}
}

// zoneLabel is the label of a node block that names the zone of its host.
const zoneLabel = "zone"

// ZoneHazard warns when the loss of one zone would lose the quorum of the declared
// managers. Where no manager declares its zone nothing is said, and of one or two
// managers neither, which bear no loss wherever they stand.
func (p *Planner) ZoneHazard() {
	managers := p.Cluster.Membership.Managers()
	in := map[string]int{} // managers by zone, zones without one among them
	for _, n := range p.Cluster.Membership.Nodes {
		if zone := n.Declared.Labels[zoneLabel]; zone != "" {
			in[zone] += 0
		}
	}
	var silent []string
	for _, n := range managers {
		if zone := n.Declared.Labels[zoneLabel]; zone != "" {
			in[zone]++
		} else {
			silent = append(silent, n.Declared.Name)
		}
	}
	total := len(managers)
	if total < 3 || len(silent) == total {
		return
	}
	zones := sortedZones(in)
	worst := zones[0]
	switch left := (cluster.Tally{Managers: total, Up: total - in[worst]}); {
	case left.Spare() < 0:
		p.AddHazard(diag.ZoneLosesQuorum, 0, "", "If zone %s fails, %d of %d managers are left, and %d are needed. The managers are spread %s over the zones now (labels.zone: %s). %s",
			worst, left.Up, total, left.Needed(), spread(in), inZones(in, zones), better(total, len(in)))
	case len(silent) > 0:
		p.AddHazard(diag.ZoneLosesQuorum, 0, "", "%s no labels.zone, unlike the other managers. So it is not known whether the swarm survives the loss of a zone", words.List(silent)+" "+words.Plural(len(silent), "declares", "declare"))
	}
}

// sortedZones are the zones, the fullest first.
func sortedZones(in map[string]int) []string {
	return slices.SortedFunc(maps.Keys(in), func(a, b string) int { return cmp.Or(in[b]-in[a], strings.Compare(a, b)) })
}

// spread is a distribution as people write it: "2-1-0".
func spread(in map[string]int) string {
	counts := lists.Map(sortedZones(in), func(zone string) string { return strconv.Itoa(in[zone]) })
	return strings.Join(counts, "-")
}

func inZones(in map[string]int, zones []string) string {
	parts := lists.Map(zones, func(zone string) string { return fmt.Sprintf("%d in %s", in[zone], zone) })
	return strings.Join(parts, ", ")
}

// better says which distribution bears the loss of any zone.
func better(managers, zones int) string {
	even := map[int]string{3: "1-1-1", 5: "2-2-1", 6: "2-2-2", 7: "3-2-2"}[managers]
	way := fmt.Sprintf("%s survives the loss of any zone", even)
	switch {
	case managers == 4:
		way = "Three managers as 1-1-1 or five as 2-2-1 survive the loss of any zone"
	case even == "":
		way = "Seven managers as 3-2-2 survive the loss of any zone"
	}
	if zones < 3 {
		return "With two zones, losing the zone with the most managers always stops the swarm. With a third zone, " + strings.ToLower(way[:1]) + way[1:]
	}
	return way
}

// A new manager votes from its first moment, and acknowledges nothing before it has the leader's snapshot.
const (
	// sendTimeout is swarmkit's SendTimeout (manager/state/raft/raft.go). Engines before 24.0.3 or so give up the
	// whole transfer after it, and begin again; later ones apply it to each part of 4 MiB.
	sendTimeout = 2 * time.Second
	// electionTimeout bounds the transfer on those: heartbeats wait behind the snapshot, and a leader that
	// hears from no quorum for 10 ticks steps down.
	electionTimeout = 10 * time.Second
	// slowLink is the bytes a second that a link between managers is trusted with: 100 Mbit/s.
	slowLink = 100_000_000 / 8
)

// transferTime is how long a leader's engine may take to send its snapshot.
func transferTime(version string) time.Duration {
	if state.IsNewerEngineMajorMinor(version, "24.0") {
		return electionTimeout
	}
	return sendTimeout
}

// SnapshotHazard asks for approval where the quorum depends on a new manager that may not get the snapshot in time.
func (p *Planner) SnapshotHazard(s document.Step) {
	addsManager := s.Kind == document.Promote || s.Kind == document.Join && s.Join != nil && s.Join.Role == schema.RoleManager
	if !addsManager || s.Margin.Spare > 0 || !p.Cluster.Quorum.IsSwarmUsable() || p.In.Restore != "" {
		return
	}
	leader := p.Cluster.Quorum.Leader()
	if leader == nil {
		return
	}
	var size int64 // the leader's host may be out of reach, and all snapshots hold about the same
	for _, v := range p.Cluster.Quorum.Voters {
		if v.Node != nil && v.Up {
			size = max(size, v.Node.Host.SwarmDir.SnapshotBytes)
		}
	}
	limit := transferTime(leader.Entry.EngineVersion)
	if size <= slowLink*int64(draft.Seconds(limit)) {
		return
	}
	p.AddHazard(diag.LargeSnapshot, s.ID, s.Node, "The quorum depends on %s from this step on, "+
		"and it must first get the swarm's snapshot of %s within %d s. That needs a network link of %d Mbit/s. "+
		"On a slower link, the swarm stops accepting changes",
		s.Where(), words.DecimalSize(size), draft.Seconds(limit), size*8/int64(draft.Seconds(limit))/1_000_000)
}
