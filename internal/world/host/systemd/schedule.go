package systemd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ScheduleUnits are the service and the timer of a schedule, and the target by which the
// service waits for disks and shares.
type ScheduleUnits struct {
	At           string // HH:MM, with days of the week before it or without: Mon,Thu 03:10
	TimeZone     string // of At; "" = the host's
	EverySeconds int64  // where At is empty
	// WALEverySeconds is the interval of a second timer, which stores the WAL. It is 0 for no such timer.
	WALEverySeconds int64
	DataSeconds     int64 // that the backup's data and copies may take
	// PassedOver are the moments at which the clocks go forward over At, as the
	// function of that name returns them.
	PassedOver []string
	Flags      ScheduleFlags
	// Paths are where a run writes: the file systems that hold them are mounted before.
	Paths []string
	// Open lets a run write where the repository is.
	Open ScheduleOpen
	// Restic is the path of the restic that runs use; "" where they need none.
	Restic string
}

// ScheduleFlags are the flags of `requeen backup run` by which a run finds what was put
// beside it.
type ScheduleFlags struct {
	Node         string // that the host is
	FreshSeconds int64
	Exported     []string
	Textfile     string
}

// ScheduleName is what the directory and the units of a schedule are called by. A colon
// is in no label.
func ScheduleName(cluster, backup string) string { return cluster + ":" + backup }

// Job names the backup that a schedule makes, and the schedule's directory on the host.
type Job struct{ Cluster, Backup, Dir string }

func (s Job) name() string { return ScheduleName(s.Cluster, s.Backup) }

// Files returns the texts of the units, and of the script for other commands, by their file names in the
// schedule's directory.
func (u ScheduleUnits) Files(s Job) map[string][]byte {
	files := map[string][]byte{"unit.service": []byte(u.service(s)), "unit.timer": []byte(u.timer(s)), "unit.target": []byte(u.disks(s)),
		"command": []byte(u.script(s))}
	if u.WALEverySeconds > 0 {
		files["unit.wal.service"], files["unit.wal.timer"] = []byte(u.walService(s)), []byte(u.walTimer(s))
	}
	return files
}

// ScheduleOpen says what of the machine is open to a run though a service need not have
// it: to write below /home and /root, and below what belongs to the system, and to see
// the machine's own /tmp. Commands of the backup on the host need whatever they need
// where nobody confines them.
type ScheduleOpen struct{ Home, System, Tmp, Commands, Drills bool }

// forDrills lets a run enter the namespaces and the cgroup of a drill's sandbox, and restore files with any mode there.
var forDrills = strings.NewReplacer("RestrictNamespaces=yes\n", "", "ProtectControlGroups=yes\n", "", "RestrictSUIDSGID=yes\n", "")

// longestRun is how many seconds a run may take beside what the data and copies of its backup may.
const longestRun = 12 * 3600

// serviceText is what a run is. It leaves what the run needs: root, the engine's socket,
// systemd (which asks for CAP_SYS_ADMIN), ssh, and writing to any repository. OOMPolicy lets the run report a restic
// that the kernel has killed. The run sets its own OOM score: OOMScoreAdjust would apply to ExecStopPost too.
const serviceText = `# Of requeen: it is replaced and removed by the plan.
[Unit]
Description=requeen: backup %[1]s of cluster %[2]s
After=network-online.target docker.service requeen-schedule-%[6]s.target
Wants=network-online.target requeen-schedule-%[6]s.target

[Service]
Type=oneshot
User=root
UMask=0077
OOMPolicy=continue
%[7]sExecStart=%[3]s
KillMode=%[8]s
TimeoutStartSec=%[5]d
TimeoutStopSec=270
%[4]s`

// confinedText is what a run is kept from where no command of the configuration runs in
// it beside the hooks.
const confinedText = `NoNewPrivileges=yes
PrivateTmp=%[3]s
ProtectSystem=%[1]s
ProtectHome=%[2]s
ProtectControlGroups=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
`

// confinement returns the settings that confine a service which runs no command of the configuration.
func (u ScheduleUnits) confinement() string {
	system, home, tmp := "full", "read-only", "yes"
	if u.Open.System {
		system = "no"
	}
	if u.Open.Home {
		home = "no"
	}
	if u.Open.Tmp {
		tmp = "no"
	}
	return fmt.Sprintf(confinedText, system, home, tmp)
}

func (u ScheduleUnits) service(s Job) string {
	confined, kills := u.confinement(), "mixed"
	if u.Open.Drills {
		confined = forDrills.Replace(confined)
	}
	if u.Open.Commands {
		// Else systemd would kill at the run's end what a command leaves running, such as a
		// database that it has started.
		kills = "process"
		confined = "# Not confined: a command before or after the backup's data runs in it, as it does by hand.\n"
	}
	return fmt.Sprintf(serviceText, s.Backup, s.Cluster, u.command(s), confined, longestRun+u.DataSeconds, s.name(), u.environment()+u.missed(s)+u.after(s), kills)
}

func (u ScheduleUnits) environment() string {
	if u.Restic == "" {
		return ""
	}
	return fmt.Sprintf("Environment=%q\n", "RQ_RESTIC="+strings.ReplaceAll(u.Restic, "%", "%%"))
}

// missed lets the timer take a run that its host does not live to the end of, as in a power cut or a reboot, for
// one that it has missed: services that the run had brought to rest would else have no tasks until
// the next one. That may be a week away, and this run may itself make up for one that was due days
// ago. A timer that counts from its start begins anew with the host anyway.
func (u ScheduleUnits) missed(s Job) string {
	if u.At == "" {
		return ""
	}
	const text = "ExecStartPre=-/bin/touch -d \"8 days ago\" %[1]s\n" +
		`ExecStopPost=-/bin/sh -c '[ "$$(systemctl is-system-running)" = stopping ] || touch "$$0"' %[1]s` + "\n"
	return fmt.Sprintf(text, "/var/lib/systemd/timers/stamp-requeen-schedule-"+s.name()+".timer") // by which systemd knows when it ran last
}

// after sees to what a run leaves that fails, or whose process is killed while its host lives on, as for
// want of memory: services that it has brought to rest would have no tasks until the next run, and nobody
// would be told. That takes as long as no manager answers, so it has a service of its own. A systemd that
// does not say how a run ended (before 232) begins none.
func (u ScheduleUnits) after(s Job) string {
	return `ExecStopPost=-/bin/sh -c 'case $$SERVICE_RESULT:$$EXIT_CODE in success:* | *:) exit ;; esac; systemctl reset-failed "$$0.service" 2>/dev/null; ` +
		`[ "$$EXIT_STATUS" != 2 ] || EXIT_CODE=crashed; ` + // Go's status for a panic and for a lack of memory
		`exec systemd-run --quiet --unit="$$0" --property=User=root --property=UMask=0077 --property=Restart=on-abnormal --property=RestartSec=60 "$$@" "-after=$$EXIT_CODE"' ` +
		unitWord(afterUnit+s.name()) + " " + u.command(s) + "\n"
}

// afterUnit is the name of that service, before the schedule's.
const afterUnit = "requeen-after-"

// disks is the target that a run waits for. A run that required the mounts itself would not
// begin where one fails, and nobody would be told: so it begins, sees that its repository is
// not there, and says so.
func (u ScheduleUnits) disks(s Job) string {
	var paths strings.Builder
	for _, p := range append([]string{s.Dir}, u.Paths...) {
		paths.WriteString("RequiresMountsFor=\"" + strings.ReplaceAll(p, "%", "%%") + "\"\n")
	}
	return fmt.Sprintf("# Of requeen: it is replaced and removed by the plan.\n[Unit]\nDescription=requeen: the disks and shares that backup %s of cluster %s needs\nStopWhenUnneeded=yes\n%s", s.Backup, s.Cluster, paths.String())
}

// program is the schedule's requeen, in the directory of its configuration.
func (s Job) program() []string {
	return []string{s.Dir + "/files/requeen", "-chdir=" + s.Dir + "/files/config"}
}

// given are the flags by which any command finds what was put beside the program.
func (u ScheduleUnits) given(s Job) []string {
	words := []string{"-on=" + u.Flags.Node, "-given=" + s.Dir + "/files", "-journal=" + s.Dir + "/journal"}
	if len(u.Flags.Exported) > 0 {
		words = append(words, "-export="+strings.Join(u.Flags.Exported, ","))
	}
	return words
}

// script runs the command in its arguments as the service runs a backup.
func (u ScheduleUnits) script(s Job) string {
	quoted := func(words []string) string {
		return strings.Join(lists.Map(words, func(w string) string { return "'" + strings.ReplaceAll(w, "'", `'\''`) + "'" }), " ")
	}
	return "exec " + quoted(s.program()) + ` "$@" ` + quoted(u.given(s)) + "\n"
}

// command is the line of ExecStart. Nothing secret is in it.
func (u ScheduleUnits) command(s Job) string {
	f := u.Flags
	words := slices.Concat(s.program(), []string{"backup", "run", s.Backup}, u.given(s), []string{"-last=" + s.Dir + "/last", fmt.Sprintf("-fresh=%ds", f.FreshSeconds)})
	return u.commandLine(words)
}

// commandLine adds the flag for the metrics to a command, and returns the command as a unit has it.
func (u ScheduleUnits) commandLine(words []string) string {
	if u.Flags.Textfile != "" {
		words = append(words, "-textfile="+u.Flags.Textfile)
	}
	for i, w := range words {
		words[i] = unitWord(w)
	}
	// A shell of the system starts the program: where SELinux is enforced, systemd may
	// run nothing itself that lies below /var/lib.
	return `/bin/sh -c 'exec "$$0" "$$@"' ` + strings.Join(words, " ")
}

// CommandWord makes of text a word of a unit's command: there systemd takes $$ for $, and ${NAME} for a variable.
func CommandWord(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// unitWord makes s one word of a unit's command, with nothing that systemd expands.
func unitWord(s string) string {
	s = strings.NewReplacer(`%`, `%%`, `$`, `$$`).Replace(s)
	if !strings.ContainsAny(s, " \t\"'\\;") {
		return s
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

// timer says when the service is started: at its time of day, or on a day without that time
// when the clocks go forward over it, made up for when the host was down then; or a few seconds after the timer and from then on as often as is said.
func (u ScheduleUnits) timer(s Job) string {
	when := fmt.Sprintf("OnActiveSec=5\nOnUnitActiveSec=%d\nAccuracySec=1\n", u.EverySeconds)
	if u.At != "" {
		days, clock := daysAndClock(u.At)
		calendar := strings.TrimSpace(days + " *-*-* " + clock + ":00 " + u.TimeZone)
		for _, moment := range u.PassedOver {
			calendar += "\nOnCalendar=" + strings.TrimSpace(moment+" "+u.TimeZone)
		}
		when = fmt.Sprintf("OnCalendar=%s\nPersistent=true\nRandomizedDelaySec=30\nAccuracySec=1\n", calendar)
	}
	return fmt.Sprintf("# Of requeen: it is replaced and removed by the plan.\n[Unit]\nDescription=requeen: when backup %s of cluster %s is made\n\n[Timer]\n%s\n[Install]\nWantedBy=timers.target\n", s.Backup, s.Cluster, when)
}

// daysAndClock parts the days of the week, "" for all, from the time of day.
func daysAndClock(at string) (days, clock string) {
	days, clock, some := strings.Cut(at, " ")
	if !some {
		return "", at
	}
	return days, clock
}
