package schedule

import (
	"os"
	"path/filepath"

	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// useScheduleSSHKey makes a run use its schedule's own SSH key, if it has one, for SFTP servers and for the nodes that
// accept the key. It changes the connections in cfg, and sets RQ_SSH_CONFIG.
func (opts BackupRunOptions) useScheduleSSHKey(cfg *schema.Config) error {
	config := host.ScheduleSSHConfigPath(filepath.Dir(opts.Given))
	if opts.Given == "" || config == "" {
		return nil
	}
	for _, nodes := range [][]schema.Node{cfg.Nodes, cfg.Incoming} { // after a cut-over, the data is on an incoming node
		for i := range nodes {
			if alias := host.ScheduleSSHAlias(config, nodes[i].Name); alias != "" && nodes[i].Connection.SSH.Host != "" {
				nodes[i].Connection.SSH = schema.Target{Host: alias}
			}
		}
	}
	return os.Setenv("RQ_SSH_CONFIG", config)
}
