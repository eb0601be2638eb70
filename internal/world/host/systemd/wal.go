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
OOMScoreAdjust=900
ExecStart=%[5]s
TimeoutStartSec=2h
%[6]s`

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
	return fmt.Sprintf(walServiceText, s.Backup, s.Cluster, s.name(), s.Dir, command, u.confinement())
}

func (u ScheduleUnits) walTimer(s Job) string {
	return fmt.Sprintf(walTimerText, s.Backup, s.Cluster, u.WALEverySeconds)
}
