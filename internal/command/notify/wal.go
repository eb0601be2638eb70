package notify

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// NotifyOfWAL reports that an alarm on a database's WAL has begun, or has ended if problem is nil. It returns false if
// the backup block has recipients and none of them got the message.
func (s *Notifier) NotifyOfWAL(backup, database string, problem *diag.Diagnostic) (isDelivered bool) {
	cluster := s.Config().Cluster.Name
	message := Message{
		Title: fmt.Sprintf("%s: the WAL of %s is stored again", cluster, database),
		Lines: []string{"To see the times to which it can be restored: requeen status"},
	}
	if problem != nil {
		s.runHook("on_failure", s.Config().Backup(backup).OnFailure, s.failureEvent(backup, s.Now(), *problem))
		message = Message{
			Title: fmt.Sprintf("%s: %s is at risk", cluster, database),
			Lines: []string{problem.Summary + " (" + problem.Code + "). " + diag.Hide(problem.Detail), words.Capital(problem.Remedy)},
		}
	}
	recipients := s.Config().Backup(backup).Notify
	if recipients == nil {
		return true
	}
	all := messageDeliveries(backup, recipients, message)
	s.deliverAndWarn(all)
	return !allMessagesFailed(all, backup)
}
