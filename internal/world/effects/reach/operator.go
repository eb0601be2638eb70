package reach

import (
	"os"
	"strings"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// Operator is the machine that runs requeen.
type Operator struct{}

const (
	// baseMemory is set aside for the run itself, and for the restic that checks a snapshot.
	baseMemory = 160 << 20
	// archiveMemory is what one node's full archive takes: a compressor, the parts of an upload, and ssh.
	archiveMemory = 48 << 20
)

// NodesAtOnce lets the transfers take half of the free memory.
func (Operator) NodesAtOnce(areArchives bool) int {
	perNode := restic.MemoryPerHost()
	if areArchives {
		perNode = max(perNode, archiveMemory)
	}
	return int((process.FreeMemory()/2 - baseMemory) / perNode)
}

// IsOperator reports whether a host has this machine's ID.
func (Operator) IsOperator(h state.Host) bool {
	id, err := os.ReadFile("/etc/machine-id")
	return err == nil && h.MachineID != "" && strings.TrimSpace(string(id)) == h.MachineID
}
