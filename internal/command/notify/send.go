package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// totalDeliveryTimeout limits the total time for the messages and heartbeats of one command.
var totalDeliveryTimeout = TotalDeliveryTimeout

// keepLatestEventOfBlock keeps e as the latest event of its backup block, so that the command sends only one message
// per block when it ends.
func (s *Notifier) keepLatestEventOfBlock(e hookEvent) {
	if s.unsentEventByBlock == nil {
		s.unsentEventByBlock = map[string]hookEvent{}
	}
	s.unsentEventByBlock[e.Backup] = e
}

// NotifyOfBackupRunEnd sends the notifications for the end of a backup run. err decides whether the run counts as failed,
// regardless of the events of its individual plans.
func (s *Notifier) NotifyOfBackupRunEnd(backup string, began time.Time, err error, outcome assessment.VerdictInput) {
	if s.Config() == nil || s.Config().Backup(backup) == nil {
		return
	}
	last := s.unsentEventByBlock[backup]
	switch {
	case err == nil && last.Event != eventSucceeded: // the run made no backup, because a recent one exists
		s.keepLatestEventOfBlock(s.hookEvent(eventSucceeded, backup, began))
	case err != nil && last.Event != eventFailed && !s.isOwnInterrupt(err):
		s.keepLatestEventOfBlock(s.failureEvent(backup, began, err))
	}
	s.SendQueuedNotifications(outcome)
}

// SendQueuedNotifications sends the messages and heartbeats for the queued events, together with the findings in
// outcome. A failed delivery is only a warning.
func (s *Notifier) SendQueuedNotifications(outcome assessment.VerdictInput) {
	var list []runNotification
	for name, e := range s.unsentEventByBlock {
		if n := s.Config().Backup(name).Notify; n != nil {
			list = append(list, runNotification{n, s.buildRunResult(e, outcome), e.Event == eventSucceeded})
		}
	}
	s.unsentEventByBlock = nil
	s.sendDueMessagesAndHeartbeats(list)
}

// runNotification is the result of one backup block's run, with the notify block that receives it.
type runNotification struct {
	recipients   *schema.Notify
	result       verdict.BackupRunResult
	hasSucceeded bool
}

// sendDueMessagesAndHeartbeats sends a message for each result that differs from the earlier runs, or for every result if the
// notify block asks for that. It also sends the heartbeats, and updates the history for the next run.
func (s *Notifier) sendDueMessagesAndHeartbeats(list []runNotification) {
	var all []delivery
	changes := lists.Map(list, func(n runNotification) verdict.Notification {
		return n.result.CompareWithHistory(s.readHistory(n.result))
	})
	for i, n := range list {
		if changes[i].IsDue || n.recipients.OnSuccess() {
			title, lines := changes[i].TitleAndBody()
			all = append(all, messageDeliveries(n.result.Block, n.recipients, Message{Title: title, Lines: lines})...)
		} else {
			all = append(all, deliveriesWithUnsetURL(n.result.Block, n.recipients)...)
		}
		if n.hasSucceeded && n.result.ShouldSendHeartbeat() && n.recipients.Heartbeat.Set() {
			all = append(all, blockHeartbeat(n.result.Block, n.recipients))
		}
	}
	s.deliverAndWarn(all)
	for _, n := range changes {
		if n.IsDue && allMessagesFailed(all, n.Block) {
			n.NextHistory = n.HistoryIfUndelivered(s.readHistory(n.BackupRunResult))
		}
		s.writeHistory(n.BackupRunResult, n.NextHistory)
	}
}

// delivery is a message to one URL, or a heartbeat.
type delivery struct {
	backupBlock string
	displayName string // a display name without secrets, such as "URL 1 (ntfy)"
	send        Delivery
	err         error
}

const heartbeatDisplayName = "the heartbeat"

var errURLNotSet = errors.New("it has no value on this machine")

// urlDisplayName returns a name for the URL at index i of a notify block that reveals only its service.
func urlDisplayName(i int, url schema.Secret) string {
	if scheme := SupportedServiceScheme(url.Reveal()); scheme != "" {
		return fmt.Sprintf("URL %d (%s)", i+1, scheme)
	}
	return fmt.Sprintf("URL %d", i+1)
}

// failIfURLNotSet returns send, or a Delivery that always fails if the URL has no value on this machine.
func failIfURLNotSet(url schema.Secret, send Delivery) Delivery {
	if !url.Known() {
		return func(context.Context) error { return errURLNotSet }
	}
	return send
}

// messageDeliveries returns a delivery of m for each URL of a notify block.
func messageDeliveries(backup string, n *schema.Notify, m Message) (list []delivery) {
	for i, url := range n.URLs {
		list = append(list, delivery{backupBlock: backup, displayName: urlDisplayName(i, url),
			send: failIfURLNotSet(url, MessageDelivery(url.Reveal(), m))})
	}
	return list
}

// deliveriesWithUnsetURL returns the deliveries whose URL has no value on this machine. They always fail, which lets a
// run warn about them before a real message is due.
func deliveriesWithUnsetURL(backup string, n *schema.Notify) (list []delivery) {
	for i, d := range messageDeliveries(backup, n, Message{}) {
		if !n.URLs[i].Known() {
			list = append(list, d)
		}
	}
	return list
}

// blockHeartbeat returns the delivery of a notify block's heartbeat.
func blockHeartbeat(backup string, n *schema.Notify) delivery {
	return delivery{backupBlock: backup, displayName: heartbeatDisplayName,
		send: failIfURLNotSet(n.Heartbeat, HeartbeatDelivery(n.Heartbeat.Reveal()))}
}

// runDeliveries runs all deliveries, and stores each one's error in it. Interrupting the command does not cancel them.
func runDeliveries(all []delivery) {
	ctx, cancel := context.WithTimeout(context.Background(), totalDeliveryTimeout)
	defer cancel()
	var sends []Delivery
	for _, d := range all {
		sends = append(sends, d.send)
	}
	for i, err := range DeliverInParallel(ctx, sends) {
		all[i].err = err
	}
}

// deliverAndWarn runs all deliveries, and prints a warning for each that fails.
func (s *Notifier) deliverAndWarn(all []delivery) {
	runDeliveries(all)
	for _, d := range all {
		if d.err != nil {
			s.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{d.diagnostic(diag.Warning)})
		}
	}
}

// allMessagesFailed reports whether a backup block has message deliveries in all, and every one of them failed. It
// ignores heartbeats.
func allMessagesFailed(all []delivery, backup string) bool {
	own := slices.DeleteFunc(slices.Clone(all), func(d delivery) bool {
		return d.backupBlock != backup || d.displayName == heartbeatDisplayName
	})
	return len(own) > 0 && !slices.ContainsFunc(own, func(d delivery) bool { return d.err == nil })
}

func (d delivery) diagnostic(severity diag.Severity) diag.Diagnostic {
	out := diag.Diagnostic{Severity: severity, Summary: fmt.Sprintf("Delivery to %s of backup %q failed",
		d.displayName, d.backupBlock),
		Detail: words.Sentence(d.err.Error()),
		Remedy: "check the URL and the service, then: requeen notify test " + d.backupBlock}
	var urlErr *URLError
	switch {
	case errors.As(d.err, &urlErr):
		out.Summary = words.Capital(fmt.Sprintf("%s of backup %q is invalid", d.displayName, d.backupBlock))
		out.Remedy = urlErr.Remedy
	case errors.Is(d.err, errURLNotSet):
		out.Summary = words.Capital(fmt.Sprintf("%s of backup %q has no value", d.displayName, d.backupBlock))
		out.Detail =
			"This machine can't send anything to that URL."
		out.Remedy = "set the variable that the notify block names. For a schedule, set it and run: requeen apply"
	}
	return out
}

// ValidateURLs returns a diagnostic for each invalid URL in the notify blocks. It skips URLs that have no value on this
// machine, and contacts nothing.
func ValidateURLs(cfg *schema.Config, severity diag.Severity) (ds diag.Diagnostics) {
	check := func(backup, name string, url schema.Secret, f func(string) error) {
		if !url.Known() {
			return
		}
		if err := f(url.Reveal()); err != nil {
			ds = append(ds, delivery{backupBlock: backup, displayName: name, err: err}.diagnostic(severity))
		}
	}
	for _, b := range cfg.Backups {
		if b.Notify == nil {
			continue
		}
		for i, url := range b.Notify.URLs {
			check(b.Name, urlDisplayName(i, url), url, ValidateURL)
		}
		check(b.Name, heartbeatDisplayName, b.Notify.Heartbeat, ValidateHeartbeatURL)
	}
	return ds
}

// storedNotificationHistory is the content of the file that records what earlier runs of a backup block have reported.
type storedNotificationHistory struct {
	verdict.History
	SwarmID string `json:"swarm_id,omitempty"`
}

// notificationHistoryPath returns the path of a backup block's notification history, next to the journals. A second
// swarm with the same cluster name gets a separate file.
func (s *Notifier) notificationHistoryPath(result verdict.BackupRunResult) string {
	stem := filepath.Join(s.JournalRoot(), "notified:"+result.Cluster+":"+result.Block) // labels can't contain a colon
	if owner := loadHistory(stem + ".json").SwarmID; owner != "" && s.configuredSwarmIDOr(owner) != owner {
		stem += ":" + s.Config().Cluster.ID
	}
	return stem + ".json"
}

// configuredSwarmIDOr returns the swarm ID from the configuration, or fallback if there is none.
func (s *Notifier) configuredSwarmIDOr(fallback string) string {
	if s.Config() == nil || s.Config().Cluster.ID == "" {
		return fallback
	}
	return s.Config().Cluster.ID
}

// readHistory returns the notification history of a backup block. The history is empty if its file can't be read.
func (s *Notifier) readHistory(result verdict.BackupRunResult) verdict.History {
	return loadHistory(s.notificationHistoryPath(result)).History
}

func loadHistory(file string) (h storedNotificationHistory) {
	if text, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(text, &h)
	}
	return h
}

func (s *Notifier) writeHistory(result verdict.BackupRunResult, h verdict.History) {
	file := s.notificationHistoryPath(result)
	text, err := json.Marshal(storedNotificationHistory{h, s.configuredSwarmIDOr(loadHistory(file).SwarmID)})
	if err = errors.Join(err, os.MkdirAll(s.JournalRoot(), 0o700)); err == nil {
		err = atomicfile.Write(file, append(text, '\n'))
	}
	if err != nil {
		s.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{{
			Severity: diag.Warning,
			Summary:  fmt.Sprintf("The result of backup %q could not be saved for the next notification", result.Block),
			Detail:   words.Sentence(err.Error()),
			Remedy:   "make that directory writable, or name another with -journal",
		}})
	}
}

// NotifyIfManualDrillFailed sends a notification if a manual drill has failed, which makes the backup suspect.
func (s *Notifier) NotifyIfManualDrillFailed(ctx context.Context, repo *repository.Repository, b state.Backup, d state.Drill) {
	if block := s.Config().Backup(b.Backup); d.Problem == "" || block == nil || block.Notify == nil {
		return
	}
	e := s.failureEvent(b.Backup, d.At, drill.Failure(s.Config(), b, d.Public()))
	e.where, e.drilled = d.Node, b.ID
	others, _ := repo.List(ctx) // if this fails, the message can't name the last good backup
	e.others = slices.DeleteFunc(others, func(o state.Backup) bool { return o.ID == b.ID })
	s.keepLatestEventOfBlock(e)
	s.SendQueuedNotifications(assessment.VerdictInput{Config: s.Config(), At: s.Now()})
}
