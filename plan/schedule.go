package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

const scheduleTimeout = 300 * time.Second

// scheduleFormat is raised when what is put on a host for the same declaration is
// another one than before.
const scheduleFormat = 8

// freshAt is how old a backup may be for a run at a time of day to make no other.
const freshAt = time.Hour

// scheduleOf is what a block declares, for the version of requeen that plans.
func (p *planner) scheduleOf(b schema.Backup) Schedule {
	cfg, d := p.in.Config, b.Schedule
	s := Schedule{Backup: b.Name, At: d.At, TimeZone: d.TimeZone, EverySeconds: int64(d.Every / time.Second), FreshSeconds: int64(freshAt / time.Second),
		Exported: d.Environment, Textfile: d.Textfile}
	if d.Every > 0 {
		s.FreshSeconds = s.EverySeconds / 2
	}
	s.Environment = lists.Set(append(slices.Clone(cfg.Outside.Environment), d.Environment...))
	for _, f := range cfg.Files {
		s.Files = append(s.Files, f.Name)
	}
	s.Files = lists.Set(append(s.Files, cfg.Outside.Files...))
	for _, name := range b.Places() {
		if r := cfg.Repository(name); r != nil && r.Signs() && (name == b.Repository || r.SignKeySet()) {
			s.SignKey = true
		}
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%d\n%s\n%s\n%q\n%q\n", scheduleFormat, p.in.ToolVersion, cfg.SHA256, d.On, fmt.Sprint(s.Environment, s.Files, s.SignKey))
	fmt.Fprintf(sum, "%q %q %d %q %q", s.At, s.TimeZone, s.EverySeconds, s.Textfile, s.Exported)
	s.Declared = hex.EncodeToString(sum.Sum(nil))
	return s
}

// schedules puts the timers where they are declared and takes them away where they are
// not. A partial plan leaves them as they are: so does the run of a schedule, which
// would else replace itself. One that brings the swarm or data back only announces them.
func (p *planner) schedules() {
	switch {
	case p.partial() || p.in.Prune:
	case p.defersSchedules():
		p.announceSchedules()
		if p.plan.Recovery.MakesCluster() {
			p.scheduleLacks()
		}
	case !p.in.NoLock && p.in.Restore == "":
		p.declaredSchedules()
	}
}

// declaredSchedules plans the steps that make the hosts' schedules what is declared.
func (p *planner) declaredSchedules() {
	for _, n := range p.cluster.Nodes {
		for _, have := range n.Host.Schedules {
			if have.Cluster == p.cluster.Declared.Cluster.Name && n.Doubt == nil && n.Host.Looked == state.Present {
				p.unschedule(n, have)
			}
		}
	}
	for _, n := range p.cluster.Nodes { // once no run of a schedule that goes is at work
		p.revoke(n)
	}
	for _, b := range cluster.SortedBackups(p.cluster.Declared) {
		if b.Schedule != nil && !p.awaitsDocker(b.Schedule.On) {
			p.schedule(b)
		}
	}
}

// awaitsDocker reports whether a node needs Docker before a recovery can be planned.
func (p *planner) awaitsDocker(node string) bool {
	n := p.cluster.Node(node)
	return p.cluster.Observed.Swarm == nil && n != nil && cluster.LacksDocker(&n.Host)
}

// unschedule takes a schedule away that is not declared on this node.
func (p *planner) unschedule(n *cluster.Node, have state.HostSchedule) {
	b := p.cluster.Declared.Backup(have.Backup)
	why := ""
	switch {
	case !p.wantsSchedule(have.Backup):
		return
	case b == nil:
		why = fmt.Sprintf("Backup %q is no longer declared", have.Backup)
	case b.Schedule == nil:
		why = fmt.Sprintf("Backup %q no longer has a schedule", b.Name)
	case b.Schedule.On != n.Declared.Name:
		why = fmt.Sprintf("The schedule of backup %q belongs on %s now, not on %s", b.Name, b.Schedule.On, n.Declared.Name)
	default:
		return
	}
	if p.scheduleWaits(cluster.Goal{Value: fmt.Sprintf("remove the schedule of backup %q from %s", have.Backup, n.Declared.Name)}, have.Backup, n) {
		return
	}
	s := Step{Kind: TakeSchedule, Schedule: &Schedule{Backup: have.Backup}, Risk: Safe, TimeoutSeconds: seconds(scheduleTimeout),
		Reason: words.Sentence(why + ". Removes its timer, service, program and keys from " + n.Declared.Name + ". A run that is at work there finishes its step first, and no manager stays stopped")}
	if len(p.cluster.Declared.Repositories) > 0 {
		s.Repository = p.cluster.Declared.Repositories[0].Name
	}
	if b != nil {
		s.Repository = b.Repository
	}
	p.addScheduleStep(n, s)
}

// schedule puts one where it is declared, unless it is there as it would be put now.
func (p *planner) schedule(b schema.Backup) {
	n := p.cluster.Node(b.Schedule.On)
	if n.Doubt != nil {
		return // which is told
	}
	goal := cluster.Goal{Value: fmt.Sprintf("schedule backup %q on %s, %s", b.Name, n.Declared.Name, b.Schedule.Words())}
	unplaced := func(code, reason string) {
		p.unmet(Unmet{Code: code, About: goal, Node: n.Declared.Name, Reason: words.Sentence(reason), Remedy: diag.Remedy(code)})
	}
	if n.Host.Looked != state.Present || n.Host.MachineID == "" {
		unplaced(diag.ScheduleUnplaced, fmt.Sprintf("%s can't be checked, so it is not known whether the schedule is there", n.Declared.Name))
		return
	}
	want := p.scheduleOf(b)
	want.Helpers = p.carriedHelpers(n, b.Name)
	why := p.scheduleDiffers(n, want)
	if why == "" {
		p.authorize(b, n)
		return
	}
	if p.scheduleWaits(goal, b.Name, n) {
		return
	}
	if slices.Contains(n.Host.LacksZones, want.TimeZone) {
		p.unmet(Unmet{Code: diag.ScheduleUnplaced, About: goal, Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s does not know the time zone %s, so its systemd would not start the timer.", n.Declared.Name, want.TimeZone),
			Remedy: "Write the zone as region and city, such as \"America/New_York\". Or install the missing names on that host: Debian and Ubuntu have them in the package tzdata-legacy."})
		return
	}
	if p.lacksHelper(n) {
		p.unmet(p.helperUnmet(goal, n))
		return
	}
	if lack := p.cluster.Observed.Restic.LackOn(&n.Host); b.Incremental && !n.Host.Restic.IsUsable() && lack.Exists() {
		p.unmet(Unmet{Code: diag.ResticMissing, About: goal, Node: n.Declared.Name, Remedy: state.InstallRestic(n.Declared.Name),
			Reason: fmt.Sprintf("Scheduled runs need restic on %s, and this machine has none that could be copied there.", n.Declared.Name)})
		return
	}
	for _, name := range b.Places() {
		if r := p.cluster.Declared.Repository(name); name != b.Repository && r != nil && !r.SignKeySet() {
			continue // it gets copies as they were signed
		}
		if why := p.cannotSign(name); why != "" {
			unplaced(diag.NoSignKey, fmt.Sprintf("Scheduled backups must be signed, but the private key of repository %q can't be put on %s: %s", name, n.Declared.Name, why))
			return
		}
	}
	p.authorize(b, n)
	p.addScheduleStep(n, Step{Kind: PutSchedule, Schedule: &want, Repository: b.Repository, Risk: Safe, TimeoutSeconds: seconds(scheduleTimeout),
		Reason: words.Sentence(fmt.Sprintf("Schedules backup %q on %s, %s: %s. Installs requeen %s, the configuration%s, a service and a timer, for root only.%s Then tries there what its runs need",
			b.Name, n.Declared.Name, b.Schedule.Words(), why, p.in.ToolVersion, goesAlong(want), p.serverAccess(b)))})
}

// scheduleDiffers says why a schedule is to be put there, "" where it is as declared.
func (p *planner) scheduleDiffers(n *cluster.Node, want Schedule) string {
	switch have := n.Host.Schedule(p.cluster.Declared.Cluster.Name, want.Backup); {
	case have == nil:
		return "it is not scheduled there yet"
	case have.Damage != "":
		return "the installed schedule was changed or damaged: " + have.Damage
	case !have.Sound():
		return "its timer is " + cmp.Or(have.Timer, "in a state that is not known")
	case have.Version != p.in.ToolVersion:
		return fmt.Sprintf("the requeen that is installed there is %s", cmp.Or(have.Version, "of an unknown version"))
	case have.Declared != want.Declared:
		return p.scheduleChange(have)
	case len(uncarried(have, want)) > 0:
		return "its runs need the requeen program for " + words.List(uncarried(have, want))
	case len(have.Stale) > 0:
		return "these values have changed since it was installed: " + words.List(have.Stale)
	default:
		return have.Unrehearsed()
	}
}

// goesAlong names the secrets that are put on the host.
func goesAlong(s Schedule) string {
	var list []string
	if len(s.Environment) > 0 {
		list = append(list, "the values of "+words.List(s.Environment))
	}
	if s.SignKey {
		list = append(list, "the sign_key of its repositories")
	}
	if len(list) == 0 {
		return ""
	}
	return ", " + strings.Join(list, ", ")
}

// scheduleSummary names the hosts whose timers change.
func (p *planner) scheduleSummary() string {
	var parts []string
	for _, s := range p.plan.Steps {
		if s.Schedules() {
			parts = append(parts, fmt.Sprintf("%s %s on %s", s.Kind.Word(), s.Schedule.Backup, s.Node))
		}
	}
	return strings.Join(parts, ", ")
}
