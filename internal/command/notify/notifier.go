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
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// deliveryTimeout limits the total time for the messages and heartbeats of one command.
var notifyTime = Deadline

// queueEvent keeps e as the latest event of its backup block, so that the command sends only one message per block when
// it ends.
func (s *Notifier) remember(e hookEvent) {
	if s.events == nil {
		s.events = map[string]hookEvent{}
	}
	s.events[e.Backup] = e
}

// ReportRun sends the notifications for the end of a backup run. err decides whether the run counts as failed,
// regardless of the events of its individual plans.
func (s *Notifier) ReportRun(backup string, began time.Time, err error, outcome assessment.Outcome) {
	if s.Config() == nil || s.Config().Backup(backup) == nil {
		return
	}
	last := s.events[backup]
	switch {
	case err == nil && last.Event != eventSucceeded: // the run made no backup, because a recent one exists
		s.remember(s.hookEvent(eventSucceeded, backup, began))
	case err != nil && last.Event != eventFailed && !s.isOwnInterrupt(err):
		s.remember(s.failureEvent(backup, began, err))
	}
	s.Flush(outcome)
}

// Flush sends the messages and heartbeats for the queued events, together with the findings in outcome. A failed
// delivery is only a warning.
func (s *Notifier) Flush(outcome assessment.Outcome) {
	var list []notice
	for name, e := range s.events {
		if n := s.Config().Backup(name).Notify; n != nil {
			list = append(list, notice{n, s.runReport(e, outcome), e.Event == eventSucceeded})
		}
	}
	s.events = nil
	s.send(list)
}

// runNotification is the result of one backup block's run, with the notify block that receives it.
type notice struct {
	to           *schema.Notify
	night        verdict.Night
	hasSucceeded bool
}

// sendNotifications sends a message for each result that differs from the earlier runs, or for every result if the
// notify block asks for that. It also sends the heartbeats, and updates the history for the next run.
func (s *Notifier) send(list []notice) {
	var all []delivery
	news := lists.Map(list, func(n notice) verdict.News { return n.night.News(s.readHistory(n.night)) })
	for i, n := range list {
		if news[i].IsDue || n.to.OnSuccess() {
			title, lines := news[i].Message()
			all = append(all, messages(n.night.Block, n.to, Message{Title: title, Lines: lines})...)
		} else {
			all = append(all, withoutValue(n.night.Block, n.to)...)
		}
		if n.hasSucceeded && n.night.IsWhole() && n.to.Heartbeat.Set() {
			all = append(all, heartbeat(n.night.Block, n.to))
		}
	}
	deliver(all)
	for _, d := range all {
		if d.err != nil {
			terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{d.diagnostic(diag.Warning)})
		}
	}
	for _, n := range news {
		if n.IsDue && noneArrived(all, n.Block) {
			n.After = n.Undelivered(s.readHistory(n.Night))
		}
		s.writeHistory(n.Night, n.After)
	}
}

// delivery is a message to one URL, or a heartbeat.
type delivery struct {
	backup string
	name   string // a display name without secrets, such as "URL 1 (ntfy)"
	send   Delivery
	err    error
}

const heartbeatName = "the heartbeat"

var errNoValue = errors.New("it has no value on this machine")

// urlDisplayName returns a name for the URL at index i of a notify block that reveals only its service.
func urlName(i int, url schema.Secret) string {
	if scheme := Scheme(url.Reveal()); scheme != "" {
		return fmt.Sprintf("URL %d (%s)", i+1, scheme)
	}
	return fmt.Sprintf("URL %d", i+1)
}

// requireURLValue returns send, or a Delivery that always fails if the URL has no value on this machine.
func ifKnown(url schema.Secret, send Delivery) Delivery {
	if !url.Known() {
		return func(context.Context) error { return errNoValue }
	}
	return send
}

// messageDeliveries returns a delivery of m for each URL of a notify block.
func messages(backup string, n *schema.Notify, m Message) (list []delivery) {
	for i, url := range n.URLs {
		list = append(list, delivery{backup: backup, name: urlName(i, url), send: ifKnown(url, To(url.Reveal(), m))})
	}
	return list
}

// deliveriesWithoutValue returns the deliveries whose URL has no value on this machine. They always fail, which lets a
// run warn about them before a real message is due.
func withoutValue(backup string, n *schema.Notify) (list []delivery) {
	for i, d := range messages(backup, n, Message{}) {
		if !n.URLs[i].Known() {
			list = append(list, d)
		}
	}
	return list
}

// blockHeartbeat returns the delivery of a notify block's heartbeat.
func heartbeat(backup string, n *schema.Notify) delivery {
	return delivery{backup: backup, name: heartbeatName, send: ifKnown(n.Heartbeat, Heartbeat(n.Heartbeat.Reveal()))}
}

// runDeliveries runs all deliveries, and stores each one's error in it. Interrupting the command does not cancel them.
func deliver(all []delivery) {
	ctx, cancel := context.WithTimeout(context.Background(), notifyTime)
	defer cancel()
	var sends []Delivery
	for _, d := range all {
		sends = append(sends, d.send)
	}
	for i, err := range Deliver(ctx, sends) {
		all[i].err = err
	}
}

// allMessagesFailed reports whether a backup block has message deliveries in all, and every one of them failed. It
// ignores heartbeats.
func noneArrived(all []delivery, backup string) bool {
	own := slices.DeleteFunc(slices.Clone(all), func(d delivery) bool {
		return d.backup != backup || d.name == heartbeatName
	})
	return len(own) > 0 && !slices.ContainsFunc(own, func(d delivery) bool { return d.err == nil })
}

func (d delivery) diagnostic(severity diag.Severity) diag.Diagnostic {
	out := diag.Diagnostic{Severity: severity, Summary: fmt.Sprintf("Delivery to %s of backup %q failed",
		d.name, d.backup),
		Detail: words.Sentence(d.err.Error()), Remedy: "check the URL and the service, then: requeen notify test " + d.backup}
	var wrong *URLError
	switch {
	case errors.As(d.err, &wrong):
		out.Summary = words.Capital(fmt.Sprintf("%s of backup %q is invalid", d.name, d.backup))
		out.Remedy = wrong.Remedy
	case errors.Is(d.err, errNoValue):
		out.Summary = words.Capital(fmt.Sprintf("%s of backup %q has no value", d.name, d.backup))
		out.Detail =
			"This machine can't send anything to that URL."
		out.Remedy = "set the variable that the notify block names. For a schedule, set it and run: requeen apply"
	}
	return out
}

// CheckNotify returns a diagnostic for each invalid URL in the notify blocks. It skips URLs that have no value on this
// machine, and contacts nothing.
func CheckNotify(cfg *schema.Config, severity diag.Severity) (ds diag.Diagnostics) {
	check := func(backup, name string, url schema.Secret, f func(string) error) {
		if !url.Known() {
			return
		}
		if err := f(url.Reveal()); err != nil {
			ds = append(ds, delivery{backup: backup, name: name, err: err}.diagnostic(severity))
		}
	}
	for _, b := range cfg.Backups {
		if b.Notify == nil {
			continue
		}
		for i, url := range b.Notify.URLs {
			check(b.Name, urlName(i, url), url, Check)
		}
		check(b.Name, heartbeatName, b.Notify.Heartbeat, CheckHeartbeat)
	}
	return ds
}

// storedHistory is the content of the file that records what earlier runs of a backup block have reported.
type storedHistory struct {
	verdict.History
	SwarmID string `json:"swarm_id,omitempty"`
}

// historyFile returns the path of a backup block's notification history, next to the journals. A second swarm with the
// same cluster name gets a separate file.
func (s *Notifier) historyFile(n verdict.Night) string {
	stem := filepath.Join(s.JournalRoot(), "notified:"+n.Cluster+":"+n.Block) // labels can't contain a colon
	if owner := loadHistory(stem + ".json").SwarmID; owner != "" && s.swarmID(owner) != owner {
		stem += ":" + s.Config().Cluster.ID
	}
	return stem + ".json"
}

// configuredSwarmIDOr returns the swarm ID from the configuration, or fallback if there is none.
func (s *Notifier) swarmID(fallback string) string {
	if s.Config() == nil || s.Config().Cluster.ID == "" {
		return fallback
	}
	return s.Config().Cluster.ID
}

// readHistory returns the notification history of a backup block. The history is empty if its file can't be read.
func (s *Notifier) readHistory(n verdict.Night) verdict.History {
	return loadHistory(s.historyFile(n)).History
}

func loadHistory(file string) (h storedHistory) {
	if text, err := os.ReadFile(file); err == nil {
		_ = json.Unmarshal(text, &h)
	}
	return h
}

func (s *Notifier) writeHistory(n verdict.Night, h verdict.History) {
	file := s.historyFile(n)
	text, err := json.Marshal(storedHistory{h, s.swarmID(loadHistory(file).SwarmID)})
	if err = errors.Join(err, os.MkdirAll(s.JournalRoot(), 0o700)); err == nil {
		err = atomicfile.Write(file, append(text, '\n'))
	}
	if err != nil {
		terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{{
			Severity: diag.Warning,
			Summary:  fmt.Sprintf("The result of backup %q could not be saved for the next notification", n.Block),
			Detail:   words.Sentence(err.Error()),
			Remedy:   "make that directory writable, or name another with -journal",
		}})
	}
}

// ReportDrill sends a notification if a manual drill has failed, which makes the backup suspect.
func (s *Notifier) ReportDrill(ctx context.Context, repo *repository.Repository, b state.Backup, d state.Drill) {
	if block := s.Config().Backup(b.Backup); d.Problem == "" || block == nil || block.Notify == nil {
		return
	}
	e := s.failureEvent(b.Backup, d.At, drill.Failure(s.Config(), b, d.Public()))
	e.where, e.drilled = d.Node, b.ID
	others, _ := repo.List(ctx) // if this fails, the message can't name the last good backup
	e.others = slices.DeleteFunc(others, func(o state.Backup) bool { return o.ID == b.ID })
	s.remember(e)
	s.Flush(assessment.Outcome{Config: s.Config(), At: s.Now()})
}
