package statemgr

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// PredictAfterRecovery predicts the data locations and the status of the state record with which a recovered swarm will start.
// labels are the swarm labels in the state that the recovery brings back, or nil if they are unknown. A host's copy of
// the record takes precedence if it is newer.
func PredictAfterRecovery(hosts []state.Host, swarmID string, labels map[string]string) ([]state.DataHome, state.RecordInfo) {
	label := decodeRecord(labels[state.StateRecordLabel])
	var r currentRecord
	if label.status == state.RecordPresent {
		r.decodedRecord = label
	}
	for _, h := range hosts {
		s := decodeRecord(h.RecordCopy)
		s.copyNodeName = h.Name
		isOfSwarm := s.status == state.RecordPresent && strings.HasPrefix(s.Lineage, swarmID+"/")
		isNewer := s.Epoch > r.Epoch || s.Epoch == r.Epoch && s.Serial > r.Serial
		if isOfSwarm && isNewer {
			r.decodedRecord = s
		}
	}
	r.info = state.RecordInfo{Status: r.status, Serial: r.Serial, CopyFrom: r.copyNodeName}
	r.migrate(labels)
	r.markIfUnusable(label)
	return r.Homes, r.info
}
