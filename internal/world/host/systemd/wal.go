package systemd

import (
	"fmt"
	"slices"
)

// walServiceText is the service that stores the WAL. It is separate from the backup's service, so that a long backup
// does not hold it up. The condition keeps it from failing after its schedule was removed by hand or by an older release.
const walServiceText = `# Of requeen: it is replaced and removed by the plan.
[Unit]
Description=requeen: the WAL of backup %[1]s of cluster %[2]s
After=network-online.target docker.service requeen-schedule-%[3]s.target
Wants=network-online.target requeen-schedule-%[3]s.target
ConditionPathExists=%[4]s/files/unit.wal.service
StartLimitIntervalSec=0

[Service]
Type=oneshot
User=root
UMask=0077
ExecStart=%[5]s
ExecStopPost=-/bin/sh -c '%[7]s' %[8]s %[5]s
TimeoutStartSec=2h
%[6]s`

// walKillReportScript lets requeen report a run that could not do so itself. A run that exits 1 has handled its failure.
// A stop job means that the host shuts down, or that somebody has asked systemd to stop the service. The arguments are
// the service's name and its command. The run sets its own OOM score, since OOMScoreAdjust would apply to this too.
const walKillReportScript = `case $$SERVICE_RESULT:$$EXIT_STATUS in success:* | exit-code:1) exit ;; esac; ` +
	`case $$(systemctl list-jobs --no-legend "$$0") in *" stop "*) exit ;; esac; ` +
	`exec "$$@" "-after=$$SERVICE_RESULT"`

const walTimerText = `# Of requeen: it is replaced and removed by the plan.
[Unit]
Description=requeen: when the WAL of backup %s of cluster %s is stored

[Timer]
OnActiveSec=5
OnUnitActiveSec=%d
AccuracySec=1

[Install]
WantedBy=timers.target
`

func (u ScheduleUnits) walService(s Job) string {
	command := u.commandLine(slices.Concat(s.program(), []string{"backup", "wal", s.Backup}, u.given(s)))
	return fmt.Sprintf(walServiceText, s.Backup, s.Cluster, s.name(), s.Dir, command, u.confinement(),
		walKillReportScript, unitWord("requeen-wal-"+s.name()+".service"))
}

func (u ScheduleUnits) walTimer(s Job) string {
	return fmt.Sprintf(walTimerText, s.Backup, s.Cluster, u.WALEverySeconds)
}
