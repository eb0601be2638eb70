// Package drill tries whether a backup comes back, away from production.
//
//  1. command.go takes the applications that a user names. turns.go takes those whose turn it is in a scheduled run.
//  2. application.go starts a sandbox on a node, and runs an ordinary restore of one application in it.
//  3. judge.go checks tasks, ports and a page, and rows.go the databases: proved, failed, or not judged.
//  4. record.go stores that proof in the repository, where package verdict reads it.
//
// Without -only, backup.go starts the swarm of a backup in a second engine, and unpacks its data.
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

// reader returns effects that share the backups which the command has decrypted.
func (s *Driller) reader() *effects.World {
	s.SharedWorld() // creates the cache
	return s.NewWorld(s.Effects())
}
