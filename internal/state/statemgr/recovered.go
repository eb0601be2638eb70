package statemgr

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// HomesInCopies returns the homes in the newest copy of a swarm's record on the hosts. It serves while the swarm does
// not answer.
func HomesInCopies(hosts []state.Host, swarmID string) []state.DataHome {
	var newest snapshot
	for _, h := range hosts {
		s := decode(h.RecordCopy)
		isOfSwarm := s.status == state.RecordPresent && strings.HasPrefix(s.Lineage, swarmID+"/")
		isNewer := s.Epoch > newest.Epoch || s.Epoch == newest.Epoch && s.Serial > newest.Serial
		if isOfSwarm && isNewer {
			newest = s
		}
	}
	return newest.Homes
}
