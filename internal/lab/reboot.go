package lab

import (
	"context"
	"os"
	"strings"
)

// Shutdowns returns how often a node has shut itself down, for a reboot or to power off. Kill does not count.
func (l *Lab) Shutdowns(node string) (int, error) {
	st, _, err := l.node(node)
	if err != nil {
		return 0, err
	}
	console, err := os.ReadFile(st.nodeDir(node, "console.log"))
	return strings.Count(string(console), "node "+node+" ended with "), err // boot.sh prints this
}

// powerOffAtReboot is kept in /run, so it affects only one reboot.
const powerOffAtReboot = `set -e
mkdir -p /run/systemd/system/systemd-reboot.service.d
printf '[Unit]\nSuccessAction=poweroff-force\n' >/run/systemd/system/systemd-reboot.service.d/power-off.conf
systemctl daemon-reload`

// FailNextReboot makes a node stay off after its next reboot, until StartNode.
func (l *Lab) FailNextReboot(ctx context.Context, node string) error {
	_, err := l.Run(ctx, node, powerOffAtReboot)
	return err
}
