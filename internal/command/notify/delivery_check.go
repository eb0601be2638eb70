package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/schema"
)

// deliveryTestResult is the result of notify test for one URL. A schedule's host returns a JSON list of these results.
type deliveryTestResult struct {
	Name    string           `json:"name"`
	NoValue bool             `json:"no_value,omitempty"`
	Problem *diag.Diagnostic `json:"problem,omitempty"`
}

// SendTestMessages sends a test message to the URLs of the backup block name, or of all blocks if name is "". It sends
// from this machine and from each schedule's host. isOnHost is set when it runs on such a host, whose node name is on,
// and then it prints the results as JSON.
func (s *Notifier) SendTestMessages(ctx context.Context, name, on string, isOnHost bool) error {
	blocks := lists.Filter(s.Config().Backups, func(b schema.Backup) bool {
		return b.Notify != nil && (name == "" || b.Name == name)
	})
	if len(blocks) == 0 {
		return noNotifyBlockError(s.Config(), name)
	}
	if isOnHost {
		return json.NewEncoder(s.Out).Encode(s.sendTestMessageAndHeartbeat(blocks[0], "the schedule on "+on))
	}
	var problems diag.Diagnostics
	for _, b := range blocks {
		problems = append(problems, s.testBackupBlockURLs(ctx, b)...)
	}
	if len(problems) > 0 {
		return problems
	}
	return nil
}

func noNotifyBlockError(cfg *schema.Config, name string) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: "No backup has a notify block",
		Detail: "requeen contacted nothing.",
		Remedy: `add this to a backup block: notify { urls = [env("ALERT_URL")] }`}
	if name != "" && cfg.Backup(name) == nil {
		names := lists.Map(cfg.Backups, func(b schema.Backup) string { return b.Name })
		d.Summary = fmt.Sprintf("There is no backup block %q", name)
		d.Remedy = words.DidYouMean(name, names, "to test all: requeen notify test")
	} else if name != "" {
		d.Summary = fmt.Sprintf("Backup %q has no notify block", name)
	}
	return d
}

// testBackupBlockURLs tests a backup block's URLs from this machine and from its schedule's host, prints the results, and returns
// the problems.
func (s *Notifier) testBackupBlockURLs(ctx context.Context, b schema.Backup) diag.Diagnostics {
	fmt.Fprintf(s.Out, "Backup %q:\n", b.Name)
	machine, _ := os.Hostname()
	local := s.sendTestMessageAndHeartbeat(b, machine)
	if b.Schedule == nil {
		return s.printTestResults("here", local)
	}
	remote, err := s.testFromScheduleHost(ctx, b)
	if errors.Is(err, host.ErrNoSchedule) {
		defer fmt.Fprintf(s.Out, "  from %s: not tested, because the schedule is not installed yet. "+
			"To install it: requeen apply\n", b.Schedule.On)
		return s.printTestResults("here", local)
	}
	for i := range local {
		if local[i].NoValue { // not a problem, because the schedule has its own values
			local[i].Problem = nil
		}
	}
	problems := append(s.printTestResults("here", local), s.printTestResults(b.Schedule.On, remote)...)
	if err != nil {
		fmt.Fprintf(s.Out, "  from %s: could not be tested\n", b.Schedule.On)
	}
	return append(problems, terminal.ErrorDiagnostics(err)...)
}

// sendTestMessageAndHeartbeat sends a test message that names from as its sender, and returns a result for each URL. It also
// requests the heartbeat, because a monitor that has never been requested raises no alarm.
func (s *Notifier) sendTestMessageAndHeartbeat(b schema.Backup, from string) (results []deliveryTestResult) {
	all := messageDeliveries(b.Name, b.Notify, Message{
		Title: fmt.Sprintf("%s: test of backup %q", s.Config().Cluster.Name, b.Name),
		Lines: []string{
			"This is a test from " + from + ". Nothing is wrong.",
			"If a backup fails, the notification will arrive here.",
		},
	})
	if url := b.Notify.Heartbeat; url.Set() {
		all = append(all, delivery{backupBlock: b.Name, displayName: heartbeatDisplayName,
			send: failIfURLNotSet(url, HeartbeatDelivery(url.Reveal()))})
	}
	runDeliveries(all)
	for _, d := range all {
		r := deliveryTestResult{Name: d.displayName, NoValue: errors.Is(d.err, errURLNotSet)}
		if d.err != nil {
			r.Problem = new(d.diagnostic(diag.Error))
		}
		results = append(results, r)
	}
	return results
}

// testFromScheduleHost runs the test on the host of a block's schedule, with the schedule's systemd sandbox and
// variables.
func (s *Notifier) testFromScheduleHost(ctx context.Context, b schema.Backup) (results []deliveryTestResult, err error) {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	h, found := s.Host(b.Schedule.On)
	if !found {
		return nil, fmt.Errorf("%s has no connection", b.Schedule.On)
	}
	answer, err := h.RunAsSchedule(ctx, host.ScheduleCommand{
		ClusterLabel: s.Config().Cluster.Name, BackupLabel: b.Name, Args: []string{"notify", "test", b.Name},
		Timeout: 4 * TotalDeliveryTimeout,
	})
	switch {
	case err != nil:
		return nil, err
	case answer.ExitStatus != 0 || json.Unmarshal([]byte(answer.Stdout), &results) != nil:
		return nil, diag.Diagnostic{Severity: diag.Error, Node: b.Schedule.On,
			Summary: fmt.Sprintf("The schedule of backup %q could not run the test", b.Name),
			Detail: "The installed schedule may be older than the notify block. Its output: " +
				strings.Join(strings.Fields(answer.Stderr), " "), Remedy: "to bring it up to date: requeen apply"}
	}
	return results, nil
}

// printTestResults prints a line for each result, and returns the problems.
func (s *Notifier) printTestResults(from string, results []deliveryTestResult) (problems diag.Diagnostics) {
	for _, r := range results {
		fmt.Fprintf(s.Out, "  from %s: %s: %s\n", from, terminal.PrintableText(r.Name), r.describe())
		if r.Problem == nil {
			continue
		}
		d := *r.Problem
		if from != "here" {
			d.Summary += " (from " + from + ")"
		}
		problems = append(problems, d)
	}
	return problems
}

func (r deliveryTestResult) describe() string {
	switch {
	case r.NoValue:
		return "has no value"
	case r.Problem != nil:
		return "did not arrive"
	}
	return "arrived"
}
