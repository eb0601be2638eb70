package notify

import (
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// maxNamedWorkloads is how many workloads a message lists by name.
const maxNamedWorkloads = 3

// AfterMaintenance sends an alarm if a command's reboots or upgrades have left a node or an application down. It then
// discards the good news of the backups from before, with their heartbeats. findings are those of the command's last
// check, and err is its final error. An interrupt is no exception, because a CI timeout sends the same signals as a person.
func (s *Notifier) AfterMaintenance(progress execution.Progress, findings []health.Finding, err error) {
	hasMaintained := slices.ContainsFunc(progress.Runs, func(run execution.Run) bool {
		return run.HasBegunStep && run.Plan != nil && run.Plan.Maintains()
	})
	if !hasMaintained || err == nil {
		return
	}
	message, isAlarm := s.maintenanceAlarm(progress.Known.Latest, health.FindingsThatFailApply(findings), err)
	if !isAlarm {
		return
	}
	maps.DeleteFunc(s.unsentEventByBlock, func(_ string, e hookEvent) bool { return e.Event == eventSucceeded })
	s.deliverAndWarn(deliveriesToAllRecipients(s.Config(), message))
}

// maintenanceAlarm returns the message for a maintenance that has ended with err. seen may be nil.
func (s *Notifier) maintenanceAlarm(seen *state.State, failing []health.Finding, err error) (m Message, isAlarm bool) {
	cluster, subject := s.Config().Cluster.Name, "the maintenance"
	isNodeLeft := seen != nil && seen.NodeInMaintenance() != nil
	if isNodeLeft {
		subject += " of " + seen.NodeInMaintenance().Name
	}
	m.Title = fmt.Sprintf("%s: %s has stopped", cluster, subject)
	switch {
	case len(failing) > 0:
		standing := "not as planned"
		if !slices.ContainsFunc(failing, func(f health.Finding) bool { return f.Running > 0 }) {
			standing = "down"
		}
		m.Title = fmt.Sprintf("%s: %s %s %s after a maintenance", cluster,
			words.Few(lists.Map(failing, health.Finding.Subject), maxNamedWorkloads),
			words.Plural(len(failing), "is", "are"), standing)
	case seen == nil || seen.Swarm == nil:
		m.Lines = []string{"No manager answers, so the applications may be down."}
	case !isNodeLeft:
		return Message{}, false
	}
	// The error's detail may quote the output of the user's commands, so it stays in the command's own output.
	if causes := diag.From(err); len(causes) > 0 {
		m.Lines = append(m.Lines, words.Sentence(causes[0].Hidden().Summary))
	}
	m.Lines = append(m.Lines, "To see what to do:", "requeen status")
	return m, true
}

// deliveriesToAllRecipients returns a delivery of m for each distinct URL in the configuration's notify blocks.
func deliveriesToAllRecipients(cfg *schema.Config, m Message) (all []delivery) {
	hasDelivery := map[string]bool{}
	for _, b := range cfg.Backups {
		if b.Notify == nil {
			continue
		}
		for i, d := range messageDeliveries(b.Name, b.Notify, m) {
			if url := b.Notify.URLs[i].Reveal(); !hasDelivery[url] {
				hasDelivery[url], all = true, append(all, d)
			}
		}
	}
	return all
}
