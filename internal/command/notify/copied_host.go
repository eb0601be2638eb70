package notify

import "github.com/requeen/requeen/internal/base/diag"

// NotifyOfCopiedHost reports that a schedule runs on a copy of its host. The title lacks the cluster's name, since nothing is
// wrong with the cluster. It returns false if the backup block has recipients and none of them got the message.
func (s *Notifier) NotifyOfCopiedHost(backup string, refusal diag.Diagnostic) (isDelivered bool) {
	recipients := s.Config().Backup(backup).Notify
	if recipients == nil {
		return true
	}
	message := Message{Title: refusal.Summary + " (" + refusal.Code + ")", Lines: []string{refusal.Detail, refusal.Remedy}}
	all := messageDeliveries(backup, recipients, message)
	s.deliverAndWarn(all)
	return !allMessagesFailed(all, backup)
}
