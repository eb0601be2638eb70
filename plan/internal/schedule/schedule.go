package schedule

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/schema"
)

// carriedHelpers are the other systems whose programs a schedule on the node takes along: those of the declared
// nodes. While the system of one is not known, what the schedule has already goes along again.
func (p *Planner) carriedHelpers(on *cluster.Node, backup string) []string {
	systems := lists.Map(p.Cluster.Membership.Nodes, func(n *cluster.Node) string { return n.Host.System })
	if have := on.Host.Schedule(p.Cluster.Declared.Cluster.Name, backup); have != nil && slices.Contains(systems, "") {
		systems = append(systems, have.Helpers...)
	}
	return lists.SortedUnique(lists.Filter(systems, func(system string) bool {
		return system != "" && system != on.Host.System && (p.In.HelperSystems == nil || slices.Contains(p.In.HelperSystems, system))
	}))
}

// uncarried returns the systems whose programs a schedule should have, and has not.
func uncarried(have *state.HostSchedule, want document.Schedule) []string {
	return lists.Filter(want.Helpers, func(system string) bool { return !slices.Contains(have.Helpers, system) })
}

// scheduleChange says what another configuration means for an installed schedule.
func (p *Planner) scheduleChange(have *state.HostSchedule) string {
	if have.Protection == nil {
		return "its copy of the configuration is out of date, and its earlier backup settings are not known"
	}
	changes := protection.ChangedSettings(have.Protection, p.In.Config, p.In.Config.Backup(have.Backup))
	if len(changes) == 0 {
		return "its copy of the configuration is out of date, but the backup settings stay the same"
	}
	return "the configuration changes " + words.List(backup.ChangedSettingNames(changes))
}

const scheduleTimeout = 300 * time.Second

// scheduleFormat is raised when what is put on a host for the same declaration is
// another one than before.
const scheduleFormat = 8

// freshAt is how old a backup may be for a run at a time of day to make no other.
const freshAt = time.Hour

// scheduleOf is what a block declares, for the version of requeen that plans.
func (p *Planner) scheduleOf(b schema.Backup) document.Schedule {
	cfg, d := p.In.Config, b.Schedule
	s := document.Schedule{Backup: b.Name, At: d.At, TimeZone: d.TimeZone, EverySeconds: int64(d.Every / time.Second), FreshSeconds: int64(freshAt / time.Second),
		Exported: d.Environment, Textfile: d.Textfile}
	if d.Every > 0 {
		s.FreshSeconds = s.EverySeconds / 2
	}
	if b.PointInTime != nil {
		s.WALEverySeconds = int64(b.PointInTime.Every / time.Second)
	}
	s.Environment = lists.SortedUnique(append(slices.Clone(cfg.Outside.Environment), d.Environment...))
	for _, f := range cfg.Files {
		s.Files = append(s.Files, f.Name)
	}
	s.Files = lists.SortedUnique(append(s.Files, cfg.Outside.Files...))
	for _, name := range b.Places() {
		if r := cfg.Repository(name); r != nil && r.Signs() && (name == b.Repository || r.SignKeySet()) {
			s.SignKey = true
		}
	}
	sum := sha256.New()
	fmt.Fprintf(sum, "%d\n%s\n%s\n%q\n%q\n", scheduleFormat, p.In.ToolVersion, cfg.SHA256, d.On, fmt.Sprint(s.Environment, s.Files, s.SignKey))
	fmt.Fprintf(sum, "%q %q %d %q %q", s.At, s.TimeZone, s.EverySeconds, s.Textfile, s.Exported)
	s.Declared = hex.EncodeToString(sum.Sum(nil))
	return s
}

// declaredSchedules plans the steps that make the hosts' schedules what is declared.
func (p *Planner) declaredSchedules() {
	type holder struct {
		node     *cluster.Node
		schedule state.HostSchedule
		heirs    []string
	}
	var holders []holder
	for _, n := range p.Cluster.Membership.Nodes {
		for _, have := range n.Host.Schedules {
			if have.Cluster != p.Cluster.Declared.Cluster.Name || n.Doubt != nil || n.Host.Looked != state.Present {
				continue
			}
			if heirs := p.credentialHeirs(n.Declared.Name, have.Backup); len(heirs) > 0 {
				holders = append(holders, holder{n, have, heirs})
			} else {
				p.unschedule(n, have)
			}
		}
	}
	for _, n := range p.Cluster.Membership.Nodes { // once no run of a schedule that goes is at work
		p.planSSHRevocations(n)
	}
	isPlaced := map[string]bool{}
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		isPlaced[b.Name] = b.Schedule != nil && !p.awaitsDocker(b.Schedule.On) && p.schedule(b)
	}
	for _, h := range holders {
		if !slices.ContainsFunc(h.heirs, func(name string) bool { return !isPlaced[name] }) {
			p.unschedule(h.node, h.schedule)
		}
	}
}

// awaitsDocker reports whether a node needs Docker before a recovery can be planned.
func (p *Planner) awaitsDocker(node string) bool {
	n := p.Cluster.Membership.Node(node)
	return p.Cluster.Observed.Swarm == nil && n != nil && cluster.LacksDocker(&n.Host)
}

// unschedule takes a schedule away that is not declared on this node.
func (p *Planner) unschedule(n *cluster.Node, have state.HostSchedule) {
	b := p.Cluster.Declared.Backup(have.Backup)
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
	s := document.Step{
		Kind:           document.TakeSchedule,
		Schedule:       &document.Schedule{Backup: have.Backup},
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(scheduleTimeout),
		Reason: words.Sentence(why + ". Removes its timer, service, program and keys from " + n.Declared.Name +
			". A run that is in progress on that host finishes its step first, and no manager stays stopped"),
	}
	if len(p.Cluster.Declared.Repositories) > 0 {
		s.Repository = p.Cluster.Declared.Repositories[0].Name
	}
	if b != nil {
		s.Repository = b.Repository
	}
	p.addScheduleStep(n, s)
	p.planSFTPRevocations(n, have.Backup)
}

// schedule puts one where it is declared, unless it is there as it would be put now. It reports whether the
// schedule is there after the plan.
func (p *Planner) schedule(b schema.Backup) bool {
	n := p.Cluster.Membership.Node(b.Schedule.On)
	if n.Doubt != nil {
		return false // which is told
	}
	goal := cluster.Goal{Value: fmt.Sprintf("schedule backup %q on %s, %s", b.Name, n.Declared.Name, b.Schedule.Words())}
	unplaced := func(code, reason string) {
		p.AddUnmetGoal(cluster.Unmet{Code: code, About: goal, Node: n.Declared.Name, Reason: words.Sentence(reason), Remedy: diag.Remedy(code)})
	}
	if n.Host.Looked != state.Present || n.Host.MachineID == "" {
		unplaced(diag.ScheduleUnplaced, fmt.Sprintf("%s can't be checked, so it is not known whether the schedule is "+
			"installed", n.Declared.Name))
		return false
	}
	want := *p.scheduleWithCredentials(b)
	want.Helpers = p.carriedHelpers(n, b.Name)
	credentials := want.CredentialChanges()
	p.reportOtherStorage(goal, b, want)
	why := cmp.Or(p.scheduleDiffers(n, want), p.whySFTPLoginsChange(n, b.Name))
	if why == "" && len(credentials.Replaced) > 0 {
		why = "its storage credentials are replaced"
	}
	if why == "" {
		p.planSSHKeyAndLogins(b, n)
		return true
	}
	if p.scheduleWaits(goal, b.Name, n) || p.reportUnsetReplacements(goal, n, credentials.Replaced) {
		return false
	}
	if slices.Contains(n.Host.LacksZones, want.TimeZone) {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ScheduleUnplaced, About: goal, Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s does not know the time zone %s, so its systemd would not start the timer.", n.Declared.Name, want.TimeZone),
			Remedy: "Write the zone as region and city, such as \"America/New_York\". Or install the missing names on that host: Debian and Ubuntu have them in the package tzdata-legacy."})
		return false
	}
	if p.hosts.LacksHelperBinary(n) {
		p.AddUnmetGoal(p.hosts.UnmetForMissingHelperBinary(goal, n))
		return false
	}
	if lack := p.Cluster.Observed.Restic.LackOn(&n.Host); b.Incremental && !n.Host.Restic.IsUsable() && lack.Exists() {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ResticMissing, About: goal, Node: n.Declared.Name, Remedy: state.InstallResticRemedy(n.Declared.Name),
			Reason: fmt.Sprintf("Scheduled runs need restic on %s, and this machine has none that could be copied there.", n.Declared.Name)})
		return false
	}
	for _, name := range b.Places() {
		if r := p.Cluster.Declared.Repository(name); name != b.Repository && r != nil && !r.SignKeySet() {
			continue // it gets copies as they were signed
		}
		if why := p.SigningProblem(name); why != "" {
			unplaced(diag.NoSignKey, fmt.Sprintf("Scheduled backups must be signed, but the private key of repository %q can't be put on %s: %s", name, n.Declared.Name, why))
			return false
		}
	}
	p.planSSHKeyAndLogins(b, n)
	if b.Schedule.Authorize { // otherwise its logins are revoked with its key
		p.planSFTPRevocations(n, b.Name)
	}
	risk := document.Safe
	if len(credentials.Replaced) > 0 {
		risk = document.Destructive
	} else if p.guardFirstKey(b, credentials) {
		credentials.MustKeepVersions = true
		want.Credentials = &credentials
	}
	step := p.addScheduleStep(n, document.Step{
		Kind:           document.PutSchedule,
		Schedule:       &want,
		Repository:     b.Repository,
		Risk:           risk,
		TimeoutSeconds: draft.Seconds(scheduleTimeout),
		Reason: words.Sentence(fmt.Sprintf("Schedules backup %q on %s, %s: %s. "+
			"Installs requeen %s, the configuration%s, a service and a timer, "+
			"for root only.%s Then runs a preflight check on that host",
			b.Name, n.Declared.Name, b.Schedule.Words(), why, p.In.ToolVersion, goesAlong(want),
			describeKeptCredentials(credentials)+p.describeSFTPKeyAuthorization(b))),
	})
	if len(credentials.Replaced) > 0 {
		p.addCredentialHazard(b, step, credentials.Replaced)
	}
	return true
}

// scheduleDiffers says why a schedule is to be put there, "" where it is as declared.
func (p *Planner) scheduleDiffers(n *cluster.Node, want document.Schedule) string {
	switch have := n.Host.Schedule(p.Cluster.Declared.Cluster.Name, want.Backup); {
	case have == nil:
		return "the schedule is not installed yet"
	case have.Damage != "":
		return "the installed schedule was changed or damaged: " + have.Damage
	case !have.Sound():
		return "its timer is " + cmp.Or(have.Timer, "in an unknown state")
	case have.Version != p.In.ToolVersion:
		return fmt.Sprintf("the installed requeen is %s", cmp.Or(have.Version, "of an unknown version"))
	case have.Declared != want.Declared:
		return p.scheduleChange(have)
	case len(uncarried(have, want)) > 0:
		return "its runs need the requeen program for " + words.List(uncarried(have, want))
	case have.TextfileProblem != "":
		return "it could not write its metrics"
	case have.SkippedDay != "":
		return "the host's time zone has changed, so its timer would not run on " + have.SkippedDay
	case len(have.Stale) > 0:
		return "these values have changed since it was installed: " + words.List(have.Stale)
	default:
		return have.Unrehearsed()
	}
}

// goesAlong names the secrets that are put on the host.
func goesAlong(s document.Schedule) string {
	var list []string
	if copied := s.ValuesFromShell(); len(copied) > 0 {
		list = append(list, "the values of "+words.List(copied))
	}
	if s.SignKey {
		list = append(list, "the sign_key of its repositories")
	}
	if len(list) == 0 {
		return ""
	}
	return ", " + strings.Join(list, ", ")
}

// addScheduleStep adds a step that installs or removes a schedule. If the schedule that is there
// protects something that this configuration does not, the step needs an approval.
func (p *Planner) addScheduleStep(n *cluster.Node, s document.Step) (id int) {
	why := p.foreignSchedule(n.Host.Schedule(p.Cluster.Declared.Cluster.Name, s.Schedule.Backup))
	if why == "" {
		return p.AddNodeStep(n, s)
	}
	verb := "replaces"
	if s.Kind == document.TakeSchedule {
		verb = "removes"
	}
	s.Risk = document.Destructive
	id = p.AddNodeStep(n, s)
	p.AddHazard(diag.ScheduleForeign, id, n.Declared.Name, "The schedule of backup %q on %s %s. This plan %s that schedule", s.Schedule.Backup, n.Declared.Name, why, verb)
	return id
}

// foreignSchedule says why an installed schedule may be another configuration's, or returns "". have may be nil.
func (p *Planner) foreignSchedule(have *state.HostSchedule) string {
	if have == nil {
		return ""
	}
	cfg := p.Cluster.Declared
	b := cfg.Backup(have.Backup)
	isItsRepository := func(name string) bool {
		r := cfg.Repository(name)
		return r != nil && r.Location() == have.StoresIn
	}
	switch {
	case b == nil:
		return "has no backup block in this configuration"
	case have.StoresIn == "" || slices.ContainsFunc(b.Places(), isItsRepository):
		return ""
	}
	return fmt.Sprintf("stores its backups in %s, which this configuration does not use for that backup", have.StoresIn)
}

// wantsSchedule reports whether the plan may change the schedule of a block.
func (p *Planner) wantsSchedule(backup string) bool {
	return len(p.In.Schedules) == 0 || slices.ContainsFunc(p.In.Schedules, func(l document.LaterSchedule) bool { return l.Backup == backup })
}

// scheduleWaits reports whether the schedule of a block stays as it is on a node, and says why. A recovery that
// holds another host is no reason once the swarm answers: that host may never return, a scheduled run leaves it
// alone, and no backup is deleted meanwhile.
func (p *Planner) scheduleWaits(goal cluster.Goal, backup string, n *cluster.Node) bool {
	u := cluster.Unmet{Code: diag.ScheduleWaits, About: goal, Node: n.Declared.Name, Remedy: diag.Remedy(diag.ScheduleWaits)}
	id, host := n.Unlifted(), n.Declared.Name
	if !p.Cluster.Quorum.IsSwarmUsable() {
		id, host = p.Cluster.Recoveries.UnfinishedOnAnyHost()
	}
	switch {
	case id != "":
		u.Reason = fmt.Sprintf("Recovery %s is not finished on %s. The schedule is not changed until it is.", id, host)
	case slices.ContainsFunc(p.In.Schedules, func(l document.LaterSchedule) bool { return l.Backup == backup && l.LacksData }):
		u.Reason = "The recovery has not restored everything. " +
			"A scheduled run would make the incomplete state the latest backup."
		u.Remedy = "Restore the rest, unless you can do without it. " +
			"Then make a backup and install the schedule: requeen apply"
	case p.In.NoLock:
		u.Reason = "Installing a schedule needs the repository's lock, which -lock=false does not take."
		u.Remedy = "Once the repository can be used: requeen apply"
	default:
		return false
	}
	p.AddUnmetGoal(u)
	return true
}
