package protection

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// These are the names of the settings that the planner refers to.
const (
	Applications = "applications"
	Exclude      = "exclude"
	Images       = "images"
	Containers   = "containers"
	Keep         = "keep"
	Recipients   = "recipients"
	Plaintext    = "plaintext"
	Schedule     = "schedule"
	ScheduleHost = "schedule.on"
)

// setting is a recorded setting, with the rule that decides whether a change weakens the protection. Hosts store the
// name and values, so respelling either one shows up as a change.
type setting struct {
	state.ProtectionSetting
	isWeakened               weakeningRule
	weakeningConsequenceText string // describes the consequence of weakening the setting
}

type settings []setting

func (s *settings) add(name string, values []string, isWeakened weakeningRule, effect string, amounts ...int64) {
	recorded := state.ProtectionSetting{Name: name, Values: lists.SortedUnique(values), Amounts: amounts}
	*s = append(*s, setting{recorded, isWeakened, effect})
}

// Summarize returns a summary of the settings that determine how well a backup block protects data.
func Summarize(cfg *schema.Config, b *schema.Backup) *state.Protection {
	recorded := lists.Map(settingsOf(cfg, b), func(s setting) state.ProtectionSetting { return s.ProtectionSetting })
	return &state.Protection{Backup: b.Name, Settings: recorded}
}

func settingsOf(cfg *schema.Config, b *schema.Backup) (s settings) {
	s.addApplications(b.Applications)
	s.addDeclaredSources(b.Data)
	s.add("disposable", cfg.Cluster.Disposable, gainsValue, "A loss of matching data raises no alarm.")
	s.add("durable", cfg.Cluster.Durable, losesValue, "Losing the formerly matched logs or caches raises no alarm.")
	s.addRetention(b.Keep)
	s.addRepositories(cfg, b)
	s.addMaxAgeAndSchedule(b)
	s.addNotifications(b)
	s.addDrills(b)
	s.addPointInTime(b.PointInTime)
	s.addPrivileges(b)
	return s
}

func (s *settings) addPointInTime(p *schema.PointInTime) {
	const effect = "A lost host costs all commits since the last backup, and no time in between can be restored."
	if p == nil {
		s.add("point_in_time", nil, losesValue, effect)
		return
	}
	s.add("point_in_time", p.Databases, losesValue, effect)
	s.add("point_in_time.every", []string{schema.FormatDuration(p.Every)}, decreasesAnyAmount,
		"A lost host costs more commits.", -int64(p.Every.Seconds()))
	s.add("point_in_time.keep", []string{schema.FormatDuration(p.Keep)}, decreasesAnyAmount,
		"Older WAL is deleted.", int64(p.Keep.Seconds()))
}

func (s *settings) addApplications(a *schema.Applications) {
	const effect = "Volumes, bind mounts and images of some applications are no longer backed up."
	switch {
	case a == nil:
		s.add(Applications, nil, narrowsSelection, effect)
		return
	case len(a.Include) == 0:
		s.add(Applications, []string{unlimitedValue}, narrowsSelection, effect)
	default:
		s.add(Applications, a.Include, narrowsSelection, effect)
	}
	s.add(Exclude, a.Exclude, gainsValue, "New backups omit the matching sources.")
	s.add("exclude_files", a.ExcludeFiles, gainsValue, "New backups omit the matching files.")
	rank := slices.Index([]string{schema.ImagesNone, schema.ImagesLocal, schema.ImagesAll}, a.Images)
	s.add(Images, []string{a.Images}, decreasesAnyAmount, "New backups hold fewer images.", int64(rank))
	s.add(Containers, valueIf(!a.NoContainers, unlimitedValue), losesValue, "New backups lack the containers outside the swarm.")
	s.add("may_shrink", slices.Concat(a.MayShrink, a.MayShrinkFiles), gainsValue, "A loss of matching data raises no alarm.")
}

func (s *settings) addDeclaredSources(blocks []schema.Data) {
	blocks = lists.Filter(blocks, func(d schema.Data) bool { return !d.Found })
	s.add("declared sources", lists.Map(blocks, schema.Data.ID), losesValue,
		"New backups omit a removed source, unless an applications block finds its data.")
	for _, d := range blocks {
		place := cmp.Or(d.Volume, d.Path)
		if d.Dump != nil {
			place = d.Dump.Service
		}
		s.add(d.ID(), []string{place}, losesValue, "New backups hold different data under this name.")
		s.add("node of "+d.ID(), valueIf(d.Node != "", d.Node), neverWeakens, "")
		precautions := slices.Concat(lists.Map(d.Quiesce, func(name string) string { return "quiesce " + name }),
			valueIf(d.Before != nil, "before"), valueIf(d.After != nil, "after"))
		s.add("precautions of "+d.ID(), precautions, losesValue, "Its files may be read while they change.")
		s.add("exclude of "+d.ID(), d.Exclude, gainsValue, "New backups omit the matching files.")
	}
}

func (s *settings) addRetention(k *schema.Keep) {
	if k == nil {
		s.add(Keep, []string{unlimitedValue}, neverWeakens, "", math.MaxInt32)
		s.add("keep.forget", nil, neverWeakens, "")
		return
	}
	r := keeping.Rules(k)
	s.add(Keep, []string{r.String()}, decreasesAnyAmount, "",
		int64(r.Last), int64(r.Hourly), int64(r.Daily), int64(r.Weekly), int64(r.Monthly), int64(r.Yearly), r.WithinSeconds)
	s.add("keep.forget", k.Forget, gainsValue, "The last copy of a listed source may be deleted.")
}

func (s *settings) addRepositories(cfg *schema.Config, b *schema.Backup) {
	var locations, readers, unencrypted, signers []string
	for _, name := range b.Places() {
		if r := cfg.Repository(name); r != nil {
			locations = append(locations, repositoryLocation(r))
			readers = append(readers, lists.Map(r.Recipients, recipients.KeyWithoutComment)...)
			unencrypted = append(unencrypted, valueIf(r.Plaintext, repositoryLocation(r))...)
			signers = append(signers, r.VerifyKeys...)
		}
	}
	s.add("repositories", locations, losesValue, "A removed repository gets no new backups, and no restore finds its old ones.")
	s.add(Recipients, readers, gainsValue, "Whoever has an added key can read new backups.")
	s.add(Plaintext, unencrypted, gainsValue, "Whoever can read that repository can read new backups.")
	s.add("verify_key", signers, widensAllowlist, "Backups are trusted even if none of the old keys signed them.")
	s.add("unlock_key_escrow", valueIf(b.KeyEscrow, "true"), losesValue, "New backups lack the unlock key.")
}

// repositoryLocation returns a repository's URL without credentials and options.
func repositoryLocation(r *schema.Repository) string {
	readable, err := url.PathUnescape(r.Location())
	if err != nil {
		return r.Location()
	}
	return readable
}

func (s *settings) addMaxAgeAndSchedule(b *schema.Backup) {
	s.add("max_age", []string{schema.FormatDuration(b.MaxAge)}, decreasesAnyAmount, "An older backup counts as fresh.",
		-int64(b.MaxAge.Seconds()))
	if b.Schedule == nil {
		s.add(Schedule, nil, losesValue, "Scheduled backups stop.")
		return
	}
	s.add(Schedule, []string{b.Schedule.Words()}, decreasesAnyAmount, "Backups are made less often.",
		-int64(b.Schedule.Period().Seconds()))
	s.add(ScheduleHost, []string{b.Schedule.On}, neverWeakens, "")
}

// addNotifications adds the setting that lists the block's notification channels. It records only their names, because
// their URLs and commands may be secret.
func (s *settings) addNotifications(b *schema.Backup) {
	channels := slices.Concat(valueIf(len(b.OnFailure) > 0, "on_failure"), valueIf(len(b.OnSuccess) > 0, "on_success"),
		valueIf(b.Schedule != nil && b.Schedule.Textfile != "", "textfile"))
	if n := b.Notify; n != nil {
		channels = slices.Concat(channels, nonRevealingSecretLabels("URL", len(n.URLs), n.URLVariables),
			valueIf(n.OnSuccess(), "messages on success"))
		if n.Heartbeat.Set() {
			channels = append(channels, nonRevealingSecretLabels("heartbeat", 1, n.HeartbeatVariables)...)
		}
	}
	s.add("notifications", channels, losesValue, "A failed or missing backup may go unnoticed.")
}

// nonRevealingSecretLabels returns a label for each of count secrets that does not reveal its value: the name of its environment
// variable, or else a number.
func nonRevealingSecretLabels(noun string, count int, variables []string) []string {
	names := lists.Map(variables, func(name string) string { return noun + " from " + name })
	for i := range count - len(variables) {
		names = append(names, fmt.Sprintf("%s %d", noun, i+1))
	}
	return names
}

func (s *settings) addDrills(b *schema.Backup) {
	const effect = "Backups are tested less."
	if d := b.Drill; d == nil {
		s.add("drill.every", nil, losesValue, "The swarm's backups are no longer tested.")
	} else {
		s.add("drill.every", []string{schema.FormatDuration(d.Every)}, decreasesAnyAmount, effect, -int64(d.Every.Seconds()))
	}
	if d := b.DrillBudget; d == nil {
		s.add("drill.time_per_day", nil, losesValue, "The applications' backups are no longer tested.")
	} else {
		text := fmt.Sprintf("%s for %d GB, repeated after %s",
			schema.FormatDuration(d.Time), d.Gigabytes, schema.FormatDuration(d.Interval()))
		s.add("drill.time_per_day", []string{text}, decreasesAnyAmount, effect,
			int64(d.Time.Seconds()), d.Gigabytes, -int64(d.Interval().Seconds()))
	}
	s.add("drill.exclude", b.DrillExclude, gainsValue, effect)
	checks := lists.Map(b.Expect, func(e schema.Expectation) string { return "application." + e.Application })
	for _, d := range b.Data {
		checks = append(checks, valueIf(len(d.Drill) > 0, d.ID())...)
	}
	s.add("drill checks", checks, losesValue, effect)
}

func valueIf(isSet bool, value string) []string {
	if !isSet {
		return nil
	}
	return []string{value}
}
