package lab

import (
	"context"
	_ "embed"
	"strings"
)

//go:embed protect.sh
var protectScript string

// protect raises the fs.protected_* settings in dir. A node can't, since it shares them with the machine.
func protect(ctx context.Context, dir string, say Progress) {
	raised, err := run(ctx, "sh", "-c", protectScript, "protect.sh", dir)
	if raised != "" {
		say("set on this machine, as Debian does at boot: " + strings.Join(strings.Fields(raised), ", "))
	}
	if err != nil {
		say("the fs.protected_* settings can't be raised, so the nodes may allow more than a booted Debian")
	}
}
