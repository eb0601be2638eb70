package view

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan"
)

// conditions are all that a cluster can be in, so that each is a series from the first
// look on.
var conditions = []cluster.ConditionName{cluster.Healthy, cluster.Degraded, cluster.Stalled, cluster.Locked, cluster.Leaderless, cluster.Stopped, cluster.Orphaned, cluster.AbsentAll,
	cluster.Split, cluster.Forked, cluster.Foreign, cluster.Unknown}

// Metrics is a report in the text format of Prometheus. A manager that was not
// seen up counts as down; of backups and schedules that are not known there is no sample.
func Metrics(r *status.Report) string {
	return MetricsOf(r, func(string) bool { return true })
}

// MetricsOf is Metrics with the series of some backups alone, by their labels; "" stands
// for those that are of no backup.
func MetricsOf(r *status.Report, series func(backup string) bool) string {
	m := &metrics{cluster: r.Cluster, series: series}
	m.stamp("requeen_observed_timestamp_seconds", "When the cluster was checked.", r.ObservedAt)
	m.family("requeen_condition", "1 for the condition that the cluster is in.")
	for _, c := range conditions {
		m.sample(truth(c == r.Condition.Name), "condition", string(c))
	}
	// Who sees no quorum can't say that there are no problems.
	m.one("requeen_attention", "1 if there are problems, or too few managers can be seen for a quorum; requeen status lists them.", truth(r.Verdict == status.Attention || r.Quorum.Spare < 0))
	m.one("requeen_managers", "Managers that count for the quorum.", float64(r.Quorum.Managers))
	m.one("requeen_managers_up", "How many of them were seen up.", float64(r.Quorum.Up))
	m.one("requeen_quorum_spare", "How many more managers may fail before the quorum is lost; below 0 it is lost.", float64(r.Quorum.Spare))
	m.backups(r.Backups)
	m.applications(r.Applications)
	m.verdicts(r.Protection)
	m.writeDrillMetrics(r.Protection)
	m.schedules(r.Schedules)
	return m.b.String()
}

func (m *metrics) backups(list []status.Backup) {
	each := func(name, help string, value func(status.Backup) (float64, bool)) {
		m.family(name, help)
		for _, b := range list {
			if v, known := value(b); known {
				m.sample(v, "backup", b.Name, "repository", b.Repository)
			}
		}
	}
	at := func(t time.Time) (float64, bool) { return seconds(t), !t.IsZero() }
	each("requeen_backup_timestamp_seconds", "When the newest verified backup was taken.", func(b status.Backup) (float64, bool) { return at(b.TakenAt) })
	each("requeen_backup_size_bytes", "Size of the newest verified backup as it is stored.", func(b status.Backup) (float64, bool) { return float64(b.Bytes), b.NewestID != "" })
	each("requeen_backup_duration_seconds", "How long the newest verified backup took, "+
		"from stopping Docker to the end of the upload.", func(b status.Backup) (float64, bool) {
		return b.UploadedAt.Sub(b.TakenAt).Seconds(), !b.TakenAt.IsZero() && !b.UploadedAt.IsZero()
	})
	each("requeen_backup_verified_timestamp_seconds", "When the newest verified backup was last verified.", func(b status.Backup) (float64, bool) { return at(b.VerifiedAt) })
	each("requeen_backup_opened_timestamp_seconds", "When a backup with its recipients was last test-decrypted.", func(b status.Backup) (float64, bool) { return at(b.OpenedAt) })
	each("requeen_backup_booted_timestamp_seconds", "When a backup last passed a test restore (drill).", func(b status.Backup) (float64, bool) { return at(b.BootedAt) })
	each("requeen_backup_boot_duration_seconds", "How long that drill took, from the backup to a running swarm.", func(b status.Backup) (float64, bool) { return b.BootSeconds, !b.BootedAt.IsZero() })
	each("requeen_backup_due", "1 if a new backup is due (max_age).", func(b status.Backup) (float64, bool) { return truth(b.Due), b.Looked })
	each("requeen_backup_max_age_seconds", "The age at which a new backup is due.", func(b status.Backup) (float64, bool) { return float64(b.MaxAgeSeconds), true })
	each("requeen_backup_stored", "Backups that the repository holds.", func(b status.Backup) (float64, bool) { return float64(b.Stored), b.Looked })
	m.sources(list)
	m.windows(list)
	m.repositories(list)
}

// repositories are those of each backup: of one with copies each by itself.
func (m *metrics) repositories(list []status.Backup) {
	m.family("requeen_repository_up", "1 if the backup's repository could be read.")
	for _, b := range list {
		copies := b.Copies
		if len(copies) == 0 {
			copies = []status.Copy{{Repository: b.Repository, Looked: b.Looked}}
		}
		for _, c := range copies {
			m.sample(truth(c.Looked), "backup", b.Name, "repository", c.Repository)
		}
	}
}

// sources are the swarm and the data of each backup, by themselves.
func (m *metrics) sources(list []status.Backup) {
	each := func(name, help string, value func(status.Source) (float64, bool)) {
		m.family(name, help)
		for _, b := range list {
			for _, s := range b.Sources {
				if v, known := value(s); known {
					m.sample(v, "backup", b.Name, "repository", b.Repository, "source", s.Name)
				}
			}
		}
	}
	each("requeen_source_timestamp_seconds", "When the newest verified backup with this source was taken: the swarm, a volume or a directory.", func(s status.Source) (float64, bool) { return seconds(s.TakenAt), !s.TakenAt.IsZero() })
	each("requeen_source_late", "1 if no backup younger than max_age contains the source.", func(s status.Source) (float64, bool) { return truth(s.Late), true })
	each("requeen_source_suspect", "1 if the newest copy of the source has lost most of its data, or holds another database.", func(s status.Source) (float64, bool) {
		return truth(s.Suspect != ""), s.BackupID != "" && s.Name != plan.PartSwarm
	})
}

// applications has no samples while the swarm does not answer.
func (m *metrics) applications(a *status.Applications) {
	if a == nil {
		return
	}
	m.one("requeen_unprotected_sources", "Volumes, files and images that applications use and no backup block includes.",
		float64(len(a.Unprotected)))
	m.one("requeen_unprotected_bytes", "Their size, as far as it could be measured in a second.", float64(status.TotalKnownBytes(a.Unprotected)))
	m.one("requeen_pending_sources", "Sources that a backup block includes and no backup holds yet.",
		float64(len(a.Pending)))
	m.one("requeen_unused_sources", "Sources of the newest backups that no application uses any more.", float64(len(a.Unused)))
	m.one("requeen_nodes_not_checked", "Nodes whose volumes, files and images could not be checked.", float64(len(a.NotChecked)))
	m.one("requeen_services_blocked", "Services that can't run because their image, "+
		"a mounted path or a suitable node is missing.", float64(len(a.Blocked)))
}

func (m *metrics) verdicts(list []verdict.Application) {
	m.family("requeen_application_verdict", "1 for the verdict on the application: protected, at-risk, not-protected or left-out.")
	for _, a := range list {
		for _, state := range verdict.States {
			m.sample(truth(state == a.State), "application", a.Name, "verdict", string(state))
		}
	}
	m.family("requeen_application_protected_timestamp_seconds",
		"The time up to which all parts of the application have good backups.")
	for _, a := range list {
		if !a.AsOf.IsZero() {
			m.sample(seconds(a.AsOf), "application", a.Name)
		}
	}
}

func (m *metrics) schedules(list []status.Schedule) {
	each := func(name, help string, value func(status.Schedule) (float64, bool)) {
		m.family(name, help)
		for _, s := range list {
			if v, known := value(s); known {
				m.sample(v, "backup", s.Backup, "node", s.Node)
			}
		}
	}
	each("requeen_schedule_active", "1 if the timer of the schedule runs on its host.", func(s status.Schedule) (float64, bool) { return truth(s.Timer == "active"), true })
	each("requeen_schedule_last_run_timestamp_seconds", "When the last run of the schedule ended.", func(s status.Schedule) (float64, bool) { return seconds(s.LastEndedAt), !s.LastEndedAt.IsZero() })
	each("requeen_schedule_last_run_success", "1 if the last run made its backup, or found a recent one.", func(s status.Schedule) (float64, bool) { return truth(s.LastOK), !s.LastEndedAt.IsZero() })
	each("requeen_schedule_last_run_duration_seconds", "How long the last run took.", func(s status.Schedule) (float64, bool) { return s.LastSeconds, !s.LastEndedAt.IsZero() })
}

// metrics writes families; one without a sample is left out.
type metrics struct {
	b       strings.Builder
	cluster string
	series  func(backup string) bool
	name    string
	head    string // not yet written
}

func (m *metrics) family(name, help string) {
	m.name, m.head = name, fmt.Sprintf("# HELP %s %s\n# TYPE %s gauge\n", name, help, name)
}

func (m *metrics) one(name, help string, value float64) {
	m.family(name, help)
	m.sample(value)
}

func (m *metrics) stamp(name, help string, at time.Time) {
	if m.family(name, help); !at.IsZero() {
		m.sample(seconds(at))
	}
}

// sample writes a value with pairs of label and value, the cluster before them.
func (m *metrics) sample(value float64, labels ...string) {
	backup := ""
	for i := 0; i+1 < len(labels); i += 2 {
		if labels[i] == "backup" {
			backup = labels[i+1]
		}
	}
	if !m.series(backup) {
		return
	}
	m.b.WriteString(m.head)
	m.head = ""
	fmt.Fprintf(&m.b, "%s{cluster=\"%s\"", m.name, label(m.cluster))
	for i := 0; i+1 < len(labels); i += 2 {
		fmt.Fprintf(&m.b, ",%s=\"%s\"", labels[i], label(labels[i+1]))
	}
	m.b.WriteString("} " + strconv.FormatFloat(value, 'f', -1, 64) + "\n")
}

func label(s string) string { return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s) }

func truth(b bool) float64 { return float64(boolInt(b)) }

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
