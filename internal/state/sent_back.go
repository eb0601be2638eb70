package state

import (
	"strconv"
	"strings"
	"time"
)

// SentBackLabel is set on a service by the command that sends it back to its home, if no run has recorded it as away.
// It tells the next run that a person knows of the writes on the other nodes.
const SentBackLabel = "io.requeen.sent_back"

// SentBack is a value of SentBackLabel: nodes with commas between them, an @, and DataHome.ReviewedAt in Unix seconds.
type SentBack string

// NewSentBack returns the value for a service that leaves some nodes.
func NewSentBack(nodes []string, reviewedAt time.Time) SentBack {
	return SentBack(strings.Join(nodes, ",") + "@" + strconv.FormatInt(reviewedAt.Unix(), 10))
}

// Nodes returns the nodes that the service has left. It returns none once a run has reviewed the home again.
func (s SentBack) Nodes(h DataHome) []string {
	nodes, stamp, _ := strings.Cut(string(s), "@")
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil || h.ReviewedAt.IsZero() || h.ReviewedAt.Unix() > seconds {
		return nil
	}
	return strings.Split(nodes, ",")
}
