package observe

import (
	"bytes"
	"context"
	"net/url"
	"os"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// MachineIdentity returns the machine ID and the boot ID of this machine. One that can't be read is "".
func MachineIdentity() (machineID, bootID string) {
	read := func(name string) string {
		text, _ := os.ReadFile(name)
		return string(bytes.TrimSpace(text))
	}
	return read("/etc/machine-id"), read("/proc/sys/kernel/random/boot_id")
}

// localNodeName returns the name of the declared node that is this machine, or "".
func localNodeName(cfg *schema.Config, s *state.State) string {
	machineID, bootID := MachineIdentity() // clones of an image may share a machine ID
	isThisMachine := func(h *state.Host) bool {
		return h != nil && machineID != "" && h.MachineID == machineID && h.BootID == bootID
	}
	for _, n := range cfg.Nodes {
		if n.Connection.Local || isThisMachine(s.Host(n.Name)) {
			return n.Name
		}
	}
	return ""
}

// observeRepositoryShares records which file:// repositories are on network shares, if this machine is a node. The
// others are lost with that node.
func (l *look) observeRepositoryShares(ctx context.Context, s *state.State) {
	if s.ObservedOn == "" || !l.o.Storage {
		return
	}
	m, reached := l.ports.machine(s.ObservedOn)
	if !reached {
		return
	}
	for _, declared := range l.cfg.Repositories {
		at, err := url.Parse(declared.URL)
		if err != nil || at.Scheme != "file" {
			continue
		}
		for _, p := range l.inspectPathsWithRetry(ctx, m, []string{at.Path}).Paths {
			s.Repository(declared.Name).Share = p.Server
		}
	}
}
