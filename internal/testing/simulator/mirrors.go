package simulator

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// mirrorState is what requeen can know about another program's copies of a service's directory.
type mirrorState int

const (
	notMirrored    mirrorState = iota
	mirrorAppeared             // after requeen first saw the directory
	mirrorReported             // by an alarm that is not approved yet
	mirrorKnown                // from the start, or by that approval
)

func (m mirrorState) mayAlarm() bool { return m == mirrorAppeared || m == mirrorReported }

func canMirror(r *Run, a arguments) bool {
	return a.service.kind == kindBind && canMisplace(r, a) && hasOwnData(r, a)
}

// mirror copies a service's directory to another host, as rsync -a --delete does.
func (r *Run) mirror(a arguments) {
	s := a.service
	r.backend.CopyDirectory(r.tasksOf(s)[0].Host, a.host.name, s.directory())
	r.forgetLostCopies()
	if s.wasSeen && s.mirror == notMirrored {
		s.mirror = mirrorAppeared
	}
}

// noteFirstSight notes which directories have several copies when a run meets them for the first time.
func (r *Run) noteFirstSight() {
	for _, s := range r.services {
		if !s.wasSeen && s.kind == kindBind && r.countCopies(s) > 1 {
			s.mirror = mirrorKnown
		}
		s.wasSeen = true
	}
}

// countCopies returns how many of the hosts that are up have files in a service's directory.
func (r *Run) countCopies(s *service) int {
	isInPlace := func(file string) bool { return path.Dir(file) == s.directory() }
	return lists.Count(r.hosts, func(h *host) bool { return !h.isOff && slices.ContainsFunc(r.backend.Files(h.name), isInPlace) })
}
