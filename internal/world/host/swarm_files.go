package host

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

const swarmFilesScript = `for f in certificates/swarm-node.crt certificates/swarm-node.key certificates/swarm-root-ca.crt raft docker-state.json; do
	if [ -e "$1/$f" ] || [ -L "$1/$f" ]; then echo "holds=$f"; fi
done`

// SwarmFiles returns which of the files that make a host a swarm node exist in swarmDir: the certificates, the node
// key, the raft directory and docker-state.json.
func (h *Host) SwarmFiles(ctx context.Context, swarmDir string) ([]string, error) {
	out, err := h.Output(ctx, ssh.Command{Script: swarmFilesScript, Args: []string{swarmDir}, Root: true})
	if err != nil {
		return nil, err
	}
	var names []string
	for line := range strings.SplitSeq(out, "\n") {
		if name, ok := strings.CutPrefix(line, "holds="); ok {
			names = append(names, name)
		}
	}
	return names, nil
}

// NodeKey returns the contents of swarm-node.key in a swarm directory. If isOptional is set, a key that can't be read
// yields "" instead of an error.
func (h *Host) NodeKey(ctx context.Context, swarmDir string, isOptional bool) (string, error) {
	script := `cat "$1"`
	if isOptional {
		script += " 2>/dev/null || true"
	}
	return h.Output(ctx, ssh.Command{
		Script: script, Args: []string{swarmDir + "/certificates/swarm-node.key"}, Root: true,
	})
}
