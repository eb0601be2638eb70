package schedule

import (
	"os"
	"path/filepath"

	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/schema"
)

// useOwnKey lets a schedule that has an ssh key use it: for the nodes that accept it, and for SFTP servers.
func (opts BackupRunOptions) useOwnKey(cfg *schema.Config) error {
	config := host.OwnSSHConfig(filepath.Dir(opts.Given))
	if opts.Given == "" || config == "" {
		return nil
	}
	for i := range cfg.Nodes {
		if alias := host.OwnRoute(config, cfg.Nodes[i].Name); alias != "" && cfg.Nodes[i].Connection.SSH.Host != "" {
			cfg.Nodes[i].Connection.SSH = schema.Target{Host: alias}
		}
	}
	return os.Setenv("RQ_SSH_CONFIG", config)
}
