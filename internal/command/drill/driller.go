// Package drill tests whether a backup can be restored, in isolation from production.
//
//  1. command.go drills the applications that a user names, and scheduled.go those that are due in a scheduled run.
//  2. application.go starts a sandbox on a node, and runs an ordinary restore of one application in it.
//  3. judge.go checks tasks, ports and a page, and rows.go the databases. The result is proved, failed or not judged.
//  4. record.go stores the result in the repository, where package verdict reads it.
//
// Without -only, backup.go starts the backup's swarm in a second Docker daemon, and unpacks its data.
package drill

import (
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/world/effects"
)

// Driller runs the drills of one command.
type Driller struct {
	*workspace.Workspace
}

// New returns the Driller of a workspace.
func New(ws *workspace.Workspace) *Driller { return &Driller{Workspace: ws} }

// cachingEffects returns effects on the real hosts that share the command's cache of decrypted backups.
func (s *Driller) cachingEffects() *effects.World {
	s.SharedCachingEffects() // creates the cache
	return s.NewEffectsWithSharedCache(s.EffectsOptions())
}
