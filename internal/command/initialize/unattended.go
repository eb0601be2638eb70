package initialize

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/schema"
)

// maxAgeGracePeriod is added to a schedule's period to get max_age, so that a backup does not become overdue while the
// next one is being made.
const maxAgeGracePeriod = 2 * time.Hour

// configureUnattendedRuns adds retention rules, a schedule and notifications to a backup block.
func (m *maker) configureUnattendedRuns(b *schema.Backup) {
	block := "backup " + b.Name
	hourly := hourlyKeepCountForOneDay(m.in.Schedule)
	if m.in.IsUnused && !m.in.ForRecovery {
		b.Keep = &schema.Keep{Last: 3, Hourly: hourly, Daily: 7, Weekly: 4, Monthly: 6, TimeZone: schema.DefaultTimeZone}
		m.comment(block, "keep selects the backups to retain. The others are deleted after each new one.")
	} else {
		m.comment(block, "The repository may have backups already, or be a disk that is not mounted.\n"+
			"So there is no keep block, and no backup is deleted.\n"+
			"To limit their number: keep { daily = 30 }")
		if hourly > 0 {
			m.comment(block, fmt.Sprintf("Also add hourly = %d to that block, to keep the last day's backups.", hourly))
		}
	}
	if m.in.Schedule != nil {
		m.configureSchedule(b)
	}
	if m.in.HasNotifyURL || m.in.HasHeartbeat {
		b.Notify = &schema.Notify{}
	}
	if m.in.HasNotifyURL {
		b.Notify.URLs = []schema.Secret{schema.UnknownSecret()}
	}
	if m.in.HasHeartbeat {
		b.Notify.Heartbeat = schema.UnknownSecret()
	}
}

// hourlyKeepCountForOneDay returns the value of keep's hourly rule that retains one day of a schedule's backups, or 0 if the
// schedule runs at most once a day. Those backups are the baseline for detecting data loss.
func hourlyKeepCountForOneDay(s *schema.Schedule) int {
	if s == nil || s.Period() >= 24*time.Hour {
		return 0
	}
	return int(math.Ceil(24 / max(s.Period().Hours(), 1)))
}

// configureSchedule adds the requested schedule to a backup block, with a matching max_age and, for incremental
// backups, a drill budget.
func (m *maker) configureSchedule(b *schema.Backup) {
	s := *m.in.Schedule
	names := slices.Sorted(maps.Keys(m.out.IDs))
	for _, name := range names {
		if m.out.IDs[name] == m.in.FromID {
			s.On = cmp.Or(s.On, name)
		}
	}
	if !slices.Contains(names, s.On) {
		m.fail("", "The node of the schedule is not in the swarm",
			fmt.Sprintf("There is no node %q. Nothing was written.", s.On),
			words.DidYouMean(s.On, names, "use one of these in -schedule-on: "+words.List(names)))
		return
	}
	s.Authorize = true
	b.Schedule = &s
	b.MaxAge = s.Period() + min(s.Period(), maxAgeGracePeriod)
	reached := "the other nodes"
	if strings.HasPrefix(m.in.Repository, "sftp:") {
		reached += " and the SFTP server"
	}
	m.comment("backup "+b.Name, "schedule puts a timer on "+s.On+". authorize gives it an ssh key for "+reached+".")
	if b.Incremental { // otherwise the schedule can't decrypt the images that earlier runs have stored
		b.DrillBudget = &schema.DrillBudget{Time: 5 * time.Minute, Gigabytes: schema.DefaultDrillGigabytes}
		m.comment("backup "+b.Name, "drill starts a few applications a day from the new backup, in isolation.\n"+
			"It downloads their data, which some providers charge for.")
	}
}
