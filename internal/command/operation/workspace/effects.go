package workspace

import (
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/schema"
)

// EffectsOptions returns the options with which package effects reaches this configuration's hosts and repositories. They have
// none of the callbacks that a run of steps adds.
func (w *Workspace) EffectsOptions() reach.Options {
	cfg := w.config
	o := reach.Options{
		Pool:                     w.hostConnections,
		Nodes:                    map[string]reach.Node{},
		Repositories:             map[string]repository.Options{},
		Salvage:                  w.NewSalvage(cfg.Repositories),
		DirectAccessByRepository: map[string]bool{},
		StoresUnlockKeyByBlock:   storesUnlockKeyByBlock(cfg),
		StoresWALByDatabase:      map[string]bool{},
		ListenAddr:               cfg.Cluster.ListenAddr,
		DataPathAddr:             cfg.Cluster.DataPathAddr,
		NewSwarm: reach.SwarmInitOptions{DataPathPort: cfg.Cluster.DataPathPort, DefaultAddrPool: cfg.Cluster.DefaultAddrPool,
			SubnetSize: cfg.Cluster.DefaultAddrPoolMaskLength},
		UnlockKeyPlaceholder: schema.WithheldUnlockKey,
		ScheduleNodeName:     w.ScheduleNodeName,
		Now:                  w.Now,
		MaxAgeByBackupBlock:  map[string]time.Duration{},
		InDrillSandbox:       w.backupBeingDrilled != nil,
		CopyOf:               cfg.Cluster.CopyOf,
		ConfiguredUnlockKey: func() (string, bool) {
			key := w.config.Cluster.UnlockKey
			if !key.Known() {
				return "", false
			}
			return key.Reveal(), true
		},
	}
	for _, n := range cfg.Nodes {
		if !n.Connection.None {
			o.Nodes[n.Name] = reach.Node{Address: n.Address, Manager: n.Role == schema.RoleManager,
				DockerUnit: n.Engine.Service, MaxDockerDowntime: n.Engine.DownMax, ReplacedNodeNames: n.Replaces}
		}
	}
	for _, r := range cfg.Repositories {
		options := w.RepositoryOptions(cfg, r, w.JournalRoot())
		options.Upkeep = w.DailyMaintenanceDir
		o.Repositories[r.Name] = options
	}
	for _, b := range cfg.Backups {
		o.MaxAgeByBackupBlock[b.Name] = b.MaxAge
		for _, database := range b.WALDatabases() {
			o.StoresWALByDatabase[database] = true
		}
		isDirect, isKnown := o.DirectAccessByRepository[b.Repository]
		if b.Incremental && w.AsOf == "" { // a host can read only the present state of a repository
			o.DirectAccessByRepository[b.Repository] = b.Direct && (isDirect || !isKnown)
		}
	}
	for _, file := range cfg.StoredFiles() {
		o.ConfigFiles = append(o.ConfigFiles, reach.ConfigFile{Name: file.Name, Bytes: file.Bytes})
	}
	return o
}

// storesUnlockKeyByBlock returns whether each backup block stores the unlock key with its backups. The key "" stands for safety
// copies, which store it if any block does.
func storesUnlockKeyByBlock(cfg *schema.Config) map[string]bool {
	escrow := map[string]bool{}
	for _, b := range cfg.Backups {
		escrow[b.Name] = b.KeyEscrow
		escrow[""] = escrow[""] || b.KeyEscrow
	}
	return escrow
}

// SharedCachingEffects returns the effects that cache the backups which they decrypt, until -as-of changes.
func (w *Workspace) SharedCachingEffects() *effects.World {
	if w.decryptedBackupCache.cachingEffects == nil {
		w.decryptedBackupCache.cachingEffects = effects.New(w.EffectsOptions())
	}
	return w.decryptedBackupCache.cachingEffects
}

// NewEffectsWithSharedCache returns new effects, which reuse the backups that SharedCachingEffects has decrypted.
func (w *Workspace) NewEffectsWithSharedCache(options reach.Options) *effects.World {
	world := effects.New(options)
	world.Knows(w.decryptedBackupCache.cachingEffects)
	return world
}
