package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// installationFor returns what a step installs, with each storage credential from the source that the plan names. An
// installed credential that the plan does not replace stays on the host, whatever this machine has.
func (room *Effects) installationFor(ctx context.Context, s ports.ScheduleAt) (reach.ScheduleInstallation, error) {
	with, err := room.Reach.ScheduleInstallationFor(s.Backup)
	if err != nil {
		return with, err
	}
	if planned := s.Credentials.Checksum; planned != "" && planned != with.CredentialChecksum {
		return with, errors.New("this shell has other storage credentials than the one that made the plan, " +
			"so set those, or give up an interrupted run with requeen abandon")
	}
	var former map[string][]byte
	if from := s.Credentials.From; from != "" {
		err := room.Reach.OnHost(from, func(h host.Machine) (err error) {
			former, err = h.ScheduleValues(ctx, s.Cluster, cmp.Or(s.Credentials.FromBackup, s.Backup))
			return err
		})
		if err != nil {
			return with, fmt.Errorf("the schedule's credentials can't be read on %s: %w", from, err)
		}
	}
	with.SecretValues = maps.Collect(maps.All(with.SecretValues))
	for _, name := range with.CredentialNames {
		value, isKnown := with.LocalCredentials[name]
		problem := "is not set on this machine"
		switch {
		case slices.Contains(s.Credentials.Replaced, name):
		case slices.Contains(s.Host.InstalledCredentials(s.Cluster, s.Backup), name):
			with.PreservedValueNames = append(with.PreservedValueNames, name)
			continue
		case slices.Contains(s.Credentials.Kept, name):
			value, isKnown = former[name]
			problem = "is no longer installed, so it can't be kept"
		}
		if !isKnown {
			return with, errors.New(name + " " + problem)
		}
		with.SecretValues[name] = value
	}
	return with, nil
}

// buckets returns the labels of a schedule's repositories that need storage credentials.
func (room *Effects) buckets(with reach.ScheduleInstallation) []string {
	return lists.Filter(with.RepositoryLabels, func(label string) bool {
		scheme, _, _ := strings.Cut(strings.ToLower(room.Reach.Repositories[label].URL), ":")
		return scheme != "file" && scheme != "sftp"
	})
}

// refuseKeyThatDeletesVersions returns ports.ErrCredentialsRefused with a finding if this machine's credentials may
// destroy the old versions in one of a schedule's buckets.
func (room *Effects) refuseKeyThatDeletesVersions(ctx context.Context, s ports.ScheduleAt, with reach.ScheduleInstallation) error {
	isS3 := func(label string) bool { return strings.HasPrefix(room.Reach.Repositories[label].URL, "s3:") }
	for _, label := range lists.Filter(with.RepositoryLabels, isS3) {
		var risk string
		err := room.onProbes(ctx, label, func(ctx context.Context, r *repository.Repository) error {
			risk = r.ProbeDeletionProtection(ctx).RiskToVersions()
			return nil
		})
		if err != nil {
			return err
		}
		if risk != "" {
			return errors.Join(ports.ErrCredentialsRefused, diag.Diagnostics{{Severity: diag.Error, Code: diag.CredentialsReplaced,
				Summary: "The schedule was not installed on " + s.Node,
				Detail:  fmt.Sprintf("It would get this shell's key for repository %q, which %s.", label, risk),
				Remedy: "Export the key that is meant for the server, or approve " + diag.CredentialsReplaced +
					". Then run: requeen apply"}})
		}
	}
	return nil
}

// tryCredentials runs a schedule's preflight check for its buckets with the new credentials, and leaves the installed
// schedule as it is. If the check fails, the error is ports.ErrCredentialsRefused with the findings.
func (room *Effects) tryCredentials(
	ctx context.Context, h host.Machine, s ports.ScheduleAt, with reach.ScheduleInstallation,
) error {
	trial := &host.Rehearsal{ProbeToken: rand.Text()}
	findings := room.putProbes(ctx, s, room.buckets(with), trial)
	defer room.removeProbes(ctx, s, trial)
	schedule, err := room.scheduledWithPrograms(ctx, h, s, with, trial)
	if err != nil {
		return err
	}
	result, err := h.TrySchedule(ctx, schedule)
	if err != nil {
		return fmt.Errorf("the test of its new credentials did not finish: %w", err)
	}
	if findings = append(findings, result.Findings...); len(findings) == 0 {
		return nil
	}
	for i := range findings {
		findings[i].Summary = "The new credentials were not installed. " + findings[i].Summary
		findings[i].Remedy = fmt.Sprintf("Check that the credentials work on %s, and that the schedule's environment "+
			"lists every variable that they need. Then run: %s", s.Node, state.ReplaceCredentialsCommand)
	}
	return errors.Join(ports.ErrCredentialsRefused, findings)
}

// adviseReplacingCredentials names the command that replaces credentials in each finding about a bucket that the
// schedule's installed ones can't use.
func (room *Effects) adviseReplacingCredentials(result *host.RehearsalResult, with reach.ScheduleInstallation) {
	if len(with.CredentialNames) == 0 {
		return
	}
	for _, label := range room.buckets(with) {
		if at, isUnusable := result.FindingIndexByRepository[label]; isUnusable && at >= 0 && at < len(result.Findings) {
			result.Findings[at].Remedy = "Check that the host reaches the bucket, and that the schedule's environment " +
				"lists every variable that it needs. The schedule keeps its installed credentials. " +
				"To give it those of this shell: " + state.ReplaceCredentialsCommand
		}
	}
}
