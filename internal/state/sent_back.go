package state

import (
	"strconv"
	"strings"
	"time"
)

// ReturnedToDataNodeLabel is the service label that the suggested docker service update command sets when it returns a service to
// the node with its current data. It shows the next run that a person knows about the service's writes on other nodes,
// for example if no run has recorded them yet.
const ReturnedToDataNodeLabel = "io.requeen.sent_back"

// SentBack is a value of the label io.requeen.sent_back. It consists of the comma-separated names of the nodes that the
// service was taken from, an @, and DataHome.ReviewedAt in Unix seconds.
type SentBack string

// NewReturnedToDataNodeValue returns the value of ReturnedToDataNodeLabel for a service that is taken off the named
// nodes. reviewedAt is the current DataHome.ReviewedAt.
func NewReturnedToDataNodeValue(nodes []string, reviewedAt time.Time) SentBack {
	return SentBack(strings.Join(nodes, ",") + "@" + strconv.FormatInt(reviewedAt.Unix(), 10))
}

// Nodes returns the names of the nodes that a person has taken the service from. It returns nil if the value is
// invalid, or has expired because a later run has advanced h.ReviewedAt.
func (s SentBack) Nodes(h DataHome) []string {
	nodes, stamp, _ := strings.Cut(string(s), "@")
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if err != nil || h.ReviewedAt.IsZero() {
		return nil
	}
	if hasExpired := h.ReviewedAt.Unix() > seconds; hasExpired {
		return nil
	}
	return strings.Split(nodes, ",")
}
