package effects

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// survivor is what a held host holds, in private storage. The safety copy is made of it, and then
// the directory that replaces it: its engine is down in between, so it is read once.
type survivor struct {
	private *privatedir.Directory
	copied  privateCopy
}

// keepSurvivor leaves a copy that was stored for survivorRead. Where that never comes, private
// storage ends with the process.
func (w *World) keepSurvivor(op ports.Operation, private *privatedir.Directory, copied privateCopy) bool {
	if os.Remove(copied.tar) != nil { // its room is for what is made of the copy
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.survivors[op.ID+" "+op.Node] = survivor{private, copied}
	return true
}

// survivorRead gives what keepSurvivor left, once, and the swarm directory there; nil where this
// process has read nothing of the host yet.
func (w *World) survivorRead(op ports.Operation) (private *privatedir.Directory, source string, err error) {
	w.mu.Lock()
	s, ok := w.survivors[op.ID+" "+op.Node]
	delete(w.survivors, op.ID+" "+op.Node)
	w.mu.Unlock()
	if !ok {
		return nil, "", nil
	}
	if err := s.private.EnsureRoom(op.Host.SwarmDir.Bytes + loaderRoom); err != nil {
		return nil, "", errors.Join(err, s.private.Close())
	}
	return s.private, filepath.Join(s.copied.dir, "swarm"), nil
}
