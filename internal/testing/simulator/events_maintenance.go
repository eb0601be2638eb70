package simulator

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// Restarter is a Backend whose hosts requeen can reboot and upgrade. Other backends have no maintenance events.
type Restarter interface {
	RequireReboot(host string)
	SetDistribution(host string, d Distribution)
	PrepareMishap(host string, mishap Mishap)
	Restarts(host string) HostRestarts
	// Placement returns the availability of each node, and the constraints of each service.
	Placement(manager string) map[string]string
}

// Mishap is something that goes wrong once, when requeen reboots or upgrades a host.
type Mishap string

// The mishaps, as the event mishap names them.
const (
	StaysOff          Mishap = "stays-off"
	LosesShare        Mishap = "loses-share"
	FailsToInstall    Mishap = "fails-to-install"
	HalfInstalls      Mishap = "half-installs"
	FailsAfterUpgrade Mishap = "fails-after-upgrade" // like HalfInstalls, but the new version runs
	FailsToPrepare    Mishap = "fails-to-prepare"
	LacksInstaller    Mishap = "lacks-installer"
)

// Distribution is a host's operating system. The zero value is one that creates a file when it needs a reboot.
type Distribution string

// RedHat answers needs-restarting -r. Any other distribution with a name can't tell whether it needs a reboot.
const RedHat Distribution = "redhat"

// RestartCounts counts requeen's reboots and successful installations on a host, and how many have cost the quorum.
type RestartCounts struct{ Reboots, Installs, LostQuorums int }

// HostRestarts describes a host with regard to reboots and installations.
type HostRestarts struct {
	RestartCounts
	EngineVersion    string
	Mishap           Mishap // the one that has not happened yet, or ""
	IsRebootRequired bool
	IsHalfInstalled  bool
	// HasRecord reports that the host is a manager whose state record shows a maintenance.
	HasRecord bool
}

// maintenanceEvents are rolling reboots and upgrades, and what goes wrong in them.
var maintenanceEvents = []event{
	{usage: "rolling-reboot all|all|required|cancel", weight: 3, needsManager: true, requires: canRestart,
		run: (*Run).rollingReboot},
	{usage: "upgrade 28.5.2|29.1.0|29.2.0", weight: 2, needsManager: true, requires: canRestart, run: (*Run).upgrade},
	{usage: "require-reboot HOST", weight: 1, isInstant: true, requires: canRestart, run: func(r *Run, a arguments) {
		r.restarter().RequireReboot(a.host.name)
	}},
	{usage: "distribution HOST redhat|other", isHarmful: true, isInstant: true, requires: canRestart,
		run: func(r *Run, a arguments) { r.restarter().SetDistribution(a.host.name, Distribution(a.words[0])) }},
	{usage: "mishap HOST stays-off|loses-share|fails-to-install|half-installs|fails-after-upgrade|fails-to-prepare|lacks-installer",
		weight: 2, isHarmful: true, isInstant: true,
		requires: func(r *Run, a arguments) bool { return canRestart(r, a) && isInSwarm(r, a) },
		run: func(r *Run, a arguments) {
			a.host.mishap = Mishap(a.words[0])
			r.restarter().PrepareMishap(a.host.name, a.host.mishap)
		}},
	{usage: "verify-with true|false|./missing", isHarmful: true, isInstant: true, run: func(r *Run, a arguments) {
		r.maintenance.verify = a.words[0]
		r.declareMaintenance()
	}},
}

// maintenanceModel is what a script has declared and requested.
type maintenanceModel struct {
	version, verify string
	// before describes the hosts as of the last request for reboots that did not continue another.
	before map[*host]HostRestarts
	// lostQuorums is the sum of the hosts' counts after the last command.
	lostQuorums int
}

func (r *Run) restarter() Restarter {
	restarter, _ := r.backend.(Restarter)
	return restarter
}

func canRestart(r *Run, _ arguments) bool { return r.restarter() != nil }

func (r *Run) isMaintenanceRecorded() bool {
	return slices.ContainsFunc(r.hosts, func(h *host) bool { return r.restarter().Restarts(h.name).HasRecord })
}

var maintenanceBlock = regexp.MustCompile(`(?ms)^  maintenance \{.*?^  \}\n`)

func (r *Run) declareMaintenance() {
	block := "  maintenance {\n"
	if version := r.maintenance.version; version != "" {
		block += fmt.Sprintf("    engine_version = %q\n    prepare = \"download-docker\"\n    install = \"install-docker\"\n", version)
	}
	if verify := r.maintenance.verify; verify != "" {
		block += fmt.Sprintf("    verify = [%q]\n", verify)
	}
	text := maintenanceBlock.ReplaceAllString(r.configuration(), "")
	r.writeConfiguration(blockPattern("cluster").ReplaceAllStringFunc(text, func(cluster string) string {
		return strings.TrimSuffix(cluster, "}\n") + block + "  }\n}\n"
	}))
}

func (r *Run) rollingReboot(a arguments) {
	mode, isContinued := a.words[0], r.isMaintenanceRecorded()
	if !isContinued {
		r.maintenance.before = map[*host]HostRestarts{}
		for _, h := range r.hosts {
			r.maintenance.before[h] = r.restarter().Restarts(h.name)
		}
	}
	if !r.maintain("-reboot="+mode) || isContinued && mode != "all" {
		return
	}
	for h, before := range r.maintenance.before {
		isWanted := mode == "all" || mode == "required" && before.IsRebootRequired
		if isRebooted := r.restarter().Restarts(h.name).Reboots > before.Reboots; isRebooted != isWanted && r.host(h.name) == h {
			r.report(WrongRestart, nil, "reboots", fmt.Sprintf("apply exits 0; %s was to be rebooted: %t", h.name, isWanted))
		}
	}
}

func (r *Run) upgrade(a arguments) {
	r.maintenance.version = a.words[0]
	if r.declareMaintenance(); !r.maintain() {
		return
	}
	for _, h := range r.hosts {
		if version := r.restarter().Restarts(h.name).EngineVersion; version != a.words[0] {
			r.report(WrongRestart, nil, "version", fmt.Sprintf("apply exits 0, but %s has Docker %s", h.name, version))
		}
	}
}

// maintain applies a maintenance. It reports whether that has succeeded, and is not just a recovery that postpones it.
func (r *Run) maintain(flags ...string) bool {
	isUndisturbed := len(r.harms) == 0 && !r.isMaintenanceRecorded()
	before := r.restarter().Placement(r.manager().name)
	r.changes++
	p := r.plan(flags)
	if p == nil {
		return false
	}
	if p.hidesRequest() {
		r.apply(flags...)
		return false
	}
	if len(p.Unmet) > 0 && len(flags) == 0 { // Later plans also fail to reach the declared version.
		r.harm()
	}
	if r.applyPlan(p, nil).Status != 0 || p.Recovery != nil || !p.Maintains() && !isUndisturbed {
		return false
	}
	r.checkMaintenanceHasEnded()
	if after := r.restarter().Placement(r.manager().name); isUndisturbed && !maps.Equal(before, after) {
		r.report(WrongRestart, nil, "leftover", fmt.Sprintf("the placement was %v, and is %v", before, after))
	}
	return true
}

func (r *Run) checkMaintenanceHasEnded() {
	if r.restarter() == nil {
		return
	}
	if r.isMaintenanceRecorded() {
		r.report(WrongRestart, nil, "leftover", "apply exits 0, but the state record still has the maintenance")
	}
	for _, h := range r.hosts {
		if r.restarter().Restarts(h.name).IsHalfInstalled {
			r.report(WrongRestart, nil, "packages", "apply exits 0, but "+h.name+" has half-installed packages")
		}
	}
}

// checkRestarts takes over the mishaps during a command, and checks its reboots and installations.
func (r *Run) checkRestarts() {
	if r.restarter() == nil {
		return
	}
	lostQuorums := 0
	for _, h := range r.hosts {
		now := r.restarter().Restarts(h.name)
		if lostQuorums += now.LostQuorums; now.Mishap != h.mishap {
			h.isOff = h.isOff || h.mishap == StaysOff
			h.lacksShare = h.lacksShare || h.mishap == LosesShare
			h.mishap, r.changes = "", r.changes+1
		}
		if before, isKnown := r.maintenance.before[h]; isKnown && now.Reboots > before.Reboots+1 {
			r.report(WrongRestart, nil, "reboots", h.name+" was rebooted twice for one request")
		}
	}
	approves := func(p *document.Plan) bool {
		return slices.Contains(document.CodesNeedingApproval(p), diag.MaintenanceLosesQuorum)
	}
	if lostQuorums > r.maintenance.lostQuorums && !slices.ContainsFunc(r.unfinished, approves) {
		r.report(WrongRestart, nil, "quorum", "a restart has cost the quorum, which no plan has said")
	}
	r.maintenance.lostQuorums = lostQuorums
}

// hampersMaintenance reports whether a plan's maintenance may fail for a reason that only its run can find.
func (r *Run) hampersMaintenance(p *document.Plan) bool {
	lacksShare := slices.ContainsFunc(r.hosts, func(h *host) bool { return h.lacksShare })
	return p.Maintains() && (lacksShare || r.maintenance.verify != "" && r.maintenance.verify != "true")
}

// endMishaps withdraws the mishaps that have not happened.
func (r *Run) endMishaps() {
	for _, h := range lists.Filter(r.hosts, func(h *host) bool { return h.mishap != "" }) {
		h.mishap = ""
		r.restarter().PrepareMishap(h.name, "")
	}
}
