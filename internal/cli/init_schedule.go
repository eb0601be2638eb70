package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/command/initialize/pipeline"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// scheduleFlags holds the flags of init that set up scheduled backups and their notifications.
type scheduleFlags struct{ schedule, scheduleNodeName, notifyEnvName, heartbeatEnvName string }

func (f *scheduleFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.schedule, "schedule", "",
		"make backups automatically at `TIME`, such as 03:10 or \"Sun 03:10\", or at an interval, such as hourly or 6h")
	cmd.Flags().StringVar(&f.scheduleNodeName, "schedule-on", "",
		"`NODE` that runs the schedule (default: the manager given by -from)")
	cmd.Flags().StringVar(&f.notifyEnvName, "notify", "", "report failures to the URL in the environment variable `NAME`")
	cmd.Flags().StringVar(&f.heartbeatEnvName, "heartbeat", "",
		"after each successful backup, request the URL in the environment variable `NAME`")
}

// parseSchedule returns the schedule that the flags ask for, or nil.
func (f scheduleFlags) parseSchedule(repository string) (*schema.Schedule, error) {
	if f.schedule == "" {
		if f.scheduleNodeName != "" {
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-schedule-on needs -schedule",
				Detail: "Nothing was done.", Remedy: "add -schedule 03:10"}
		}
		return nil, nil
	}
	s := &schema.Schedule{On: f.scheduleNodeName, Environment: presentCredentialEnvNames(repository)}
	if f.schedule == "hourly" {
		s.Every = time.Hour
		return s, nil
	}
	days := f.schedule[:strings.LastIndex(f.schedule, " ")+1]
	if at, err := time.Parse("15:04", f.schedule[len(days):]); err == nil {
		s.At = days + at.Format("15:04")
		return s, nil
	}
	if every, err := schema.ParseDuration(f.schedule); err == nil && every >= schema.MinEvery {
		s.Every = every
		return s, nil
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-schedule is not a time",
		Detail: fmt.Sprintf("%q is neither a time of day nor a duration of at least a minute. Nothing was done.",
			f.schedule),
		Remedy: `use -schedule hourly, -schedule 03:10, -schedule "Sun 03:10" or -schedule 6h`}
}

// presentCredentialEnvNames returns the sorted names of the environment variables that hold a repository's credentials and
// are set on this machine. It returns nil for temporary AWS credentials.
func presentCredentialEnvNames(repository string) []string {
	if strings.HasPrefix(repository, "s3:") && os.Getenv("AWS_SESSION_TOKEN") != "" {
		return nil // temporary credentials would pass the preflight check, and then expire
	}
	names := slices.Concat(pipeline.StorageEnvNames(repository))
	slices.Sort(names)
	names = slices.DeleteFunc(names, func(name string) bool { return os.Getenv(name) == "" })
	if len(names) == 0 {
		return nil
	}
	return names
}

var isValidEnvName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`).MatchString

// validateNotificationEnvNames returns an error if -notify or -heartbeat is not the name of an environment variable. The
// error omits the value, which may be a secret URL.
func (f scheduleFlags) validateNotificationEnvNames() error {
	for _, given := range []struct{ flag, value, example string }{
		{"-notify", f.notifyEnvName, "ALERT_URL"},
		{"-heartbeat", f.heartbeatEnvName, "HEARTBEAT_URL"},
	} {
		if given.value != "" && !isValidEnvName(given.value) {
			return diag.Diagnostic{Severity: diag.Error, Summary: given.flag + " takes the name of an environment variable",
				Detail: "The URL is a secret, so it is not written into the configuration. Nothing was done.",
				Remedy: fmt.Sprintf("export %[1]s='the URL', then use %[2]s %[1]s, without a $", given.example, given.flag)}
		}
	}
	return nil
}

// applyToInput copies the schedule and the notification settings into in. It returns an error if any of them is set
// for a swarm that first needs a recovery.
func (f scheduleFlags) applyToInput(in *initialize.Input, schedule *schema.Schedule) error {
	if in.ForRecovery && f != (scheduleFlags{}) {
		return diag.Diagnostic{Severity: diag.Error,
			Summary: "The swarm needs a recovery before it can have a schedule or notifications",
			Detail:  "No swarm answers on the manager given by -from. Nothing was written.",
			Remedy:  "run requeen init without -schedule, -notify and -heartbeat"}
	}
	in.Schedule, in.HasNotifyURL, in.HasHeartbeat = schedule, f.notifyEnvName != "", f.heartbeatEnvName != ""
	return nil
}

// retentionSummary returns a sentence on which backups the new configuration keeps. k is nil if it has no keep block.
func retentionSummary(k *schema.Keep) string {
	if k == nil {
		return "The repository may have backups already, or be a disk that is not mounted, " +
			"so the configuration has no keep block. Until you add one, no backup is deleted."
	}
	hourly := ""
	if k.Hourly > 0 {
		hourly = fmt.Sprintf("%d hourly, ", k.Hourly)
	}
	return fmt.Sprintf("The keep block retains the last %d backups, and %s%d daily, %d weekly and %d monthly ones.",
		k.Last, hourly, k.Daily, k.Weekly, k.Monthly)
}

// scheduleRepositoryAdvice returns a sentence on what the schedule's host needs to reach an SFTP or file repository,
// or "" if there is no schedule or the host needs nothing.
func scheduleRepositoryAdvice(cfg *schema.Config) string {
	if len(cfg.Backups) == 0 || cfg.Backups[0].Schedule == nil {
		return ""
	}
	on := cfg.Backups[0].Schedule.On
	switch scheme, path, _ := strings.Cut(cfg.Repositories[0].URL, "://"); {
	case scheme == "sftp":
		return fmt.Sprintf("%s needs its own login to the SFTP server. requeen apply adds a key for that node to "+
			"your .ssh/authorized_keys on the server.", on)
	case scheme == "file" && !cfg.Node(on).Connection.Local:
		return fmt.Sprintf("%s needs the same share mounted at %s, or its schedule can't store anything.", on, path)
	}
	return ""
}

// oneTimeSetupAdvice returns advice on permanent properties of a new configuration, such as having only one manager.
// Only init prints this advice; plans and status don't repeat it.
func oneTimeSetupAdvice(cfg *schema.Config, managers int, lack state.ResticLack) (advice []string) {
	if lack.Exists() {
		advice = append(advice, "Each backup is a full copy, because "+lack.Words(),
			"To store only changes, then add this line to the backup block: incremental = true")
	}
	advice = append(advice, fmt.Sprintf(
		`A container whose files change while they are read is paused, for %s at most. `+
			`To never pause: applications { consistency = "live" }`,
		words.Span(cfg.Backups[0].Applications.PauseMax)))
	if managers == 1 {
		advice = append(advice, "The swarm has one manager. If that host dies, only the backups are left. "+
			"Three managers survive the loss of one.")
	}
	return advice
}
