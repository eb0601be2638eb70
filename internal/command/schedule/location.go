package schedule

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/schema"
)

const oldScheduleTimeout = 30 * time.Second

// storesIn returns the location of a backup's repository, or "" if there is no such backup.
func storesIn(cfg *schema.Config, backup string) string {
	if b := cfg.Backup(backup); b != nil {
		if r := cfg.Repository(b.Repository); r != nil {
			return r.Location()
		}
	}
	return ""
}

// readOldSchedules finds the repository and the protection of the schedules that earlier releases have installed. Those
// have no note of them, so their configuration is read. If that fails, both stay unknown.
func (s *Runner) readOldSchedules(ctx context.Context, st *state.State) {
	ctx, cancel := context.WithTimeout(ctx, oldScheduleTimeout)
	defer cancel()
	for i := range st.Hosts {
		for k := range st.Hosts[i].Schedules {
			have := &st.Hosts[i].Schedules[k]
			h, isConnected := s.Host(st.Hosts[i].Name)
			isKnown := have.StoresIn != "" && have.Protection != nil
			if !isConnected || isKnown || have.Cluster != s.Config().Cluster.Name {
				continue
			}
			if files, err := h.ScheduleFiles(ctx, have.Cluster, have.Backup); err == nil {
				if cfg := installedConfig(ctx, files); cfg != nil && cfg.Backup(have.Backup) != nil {
					have.StoresIn, have.Protection = cmp.Or(have.StoresIn, storesIn(cfg, have.Backup)), protection.Of(cfg, cfg.Backup(have.Backup))
				}
			}
		}
	}
}

// installedConfig loads a schedule's configuration as its runs do, or returns nil. The files stay in memory.
func installedConfig(ctx context.Context, files map[string][]byte) *schema.Config {
	dir, err := privatedir.New(ctx, "schedule")
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }()
	opts := schema.Options{Environ: []string{}}
	for name, text := range files {
		if variable, is := strings.CutPrefix(name, "values/"+varValue); is {
			opts.Inputs = append(opts.Inputs, schema.Input{Name: variable, Value: string(text)})
			continue
		}
		if variable, is := strings.CutPrefix(name, "values/"); is {
			opts.Environ = append(opts.Environ, variable+"="+string(text))
			continue
		}
		path := filepath.Join(dir.Dir(), filepath.FromSlash(name))
		if os.MkdirAll(filepath.Dir(path), 0o700) != nil || os.WriteFile(path, text, 0o600) != nil {
			return nil
		}
	}
	cfg, _ := schema.Load(filepath.Join(dir.Dir(), "config"), opts)
	return cfg
}
