package statemgr

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// AfterRecovery predicts the data locations and the status of the state record with which a recovered swarm will start.
// labels are the swarm labels in the state that the recovery brings back, or nil if they are unknown. A host's copy of
// the record takes precedence if it is newer.
func AfterRecovery(hosts []state.Host, swarmID string, labels map[string]string) ([]state.DataHome, state.RecordInfo) {
	label := decode(labels[state.RecordLabel])
	var r reading
	if label.status == state.RecordPresent {
		r.snapshot = label
	}
	for _, h := range hosts {
		s := decode(h.RecordCopy)
		s.node = h.Name
		isOfSwarm := s.status == state.RecordPresent && strings.HasPrefix(s.Lineage, swarmID+"/")
		isNewer := s.Epoch > r.Epoch || s.Epoch == r.Epoch && s.Serial > r.Serial
		if isOfSwarm && isNewer {
			r.snapshot = s
		}
	}
	r.info = state.RecordInfo{Status: r.status, Serial: r.Serial, CopyFrom: r.node}
	r.readLegacy(labels, true)
	r.check(label)
	return r.Homes, r.info
}
