package recovery

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// survivor is what a held host holds, in private storage. The safety copy is made of it, and then
// the directory that replaces it: its engine is down in between, so it is read once.
type survivor struct {
	private *privatedir.Directory
	copied  swarmcopy.Copy
}

// keepSurvivor leaves a copy that was stored for survivorRead. Where that never comes, private
// storage ends with the process.
func (room *Room) keepSurvivor(op ports.Operation, private *privatedir.Directory, copied swarmcopy.Copy) bool {
	if os.Remove(copied.Tar) != nil { // its room is for what is made of the copy
		return false
	}
	room.survivors.Set(op.ID+" "+op.Node, survivor{private, copied})
	return true
}

// survivorRead gives what keepSurvivor left, once, and the swarm directory there; nil where this
// process has read nothing of the host yet.
func (room *Room) survivorRead(op ports.Operation) (private *privatedir.Directory, source string, err error) {
	s := room.survivors.Take(op.ID + " " + op.Node)
	if s.private == nil {
		return nil, "", nil
	}
	if err := s.private.EnsureRoom(op.Host.SwarmDir.Bytes + swarmcopy.LoaderRoom); err != nil {
		return nil, "", errors.Join(err, s.private.Close())
	}
	return s.private, filepath.Join(s.copied.Dir, "swarm"), nil
}
