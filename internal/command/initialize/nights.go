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

// runTime is added to a schedule's period for max_age, so that a backup is not overdue while it is made.
const runTime = 2 * time.Hour

// nights adds to the backup what it needs while nobody watches: retention, a schedule and notifications.
func (m *maker) nights(b *schema.Backup) {
	block, hourly := "backup "+b.Name, hourlyRetention(m.in.Schedule)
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
		m.schedule(b)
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

// hourlyRetention returns the hourly rule that keeps a day of a schedule's backups. Losses are measured against them.
func hourlyRetention(s *schema.Schedule) int {
	if s == nil || s.Period() >= 24*time.Hour {
		return 0
	}
	return int(math.Ceil(24 / max(s.Period().Hours(), 1)))
}

func (m *maker) schedule(b *schema.Backup) {
	s, names := *m.in.Schedule, slices.Sorted(maps.Keys(m.out.IDs))
	for _, name := range names {
		if m.out.IDs[name] == m.in.FromID {
			s.On = cmp.Or(s.On, name)
		}
	}
	if !slices.Contains(names, s.On) {
		m.fail("", "The node of the schedule is not in the swarm", fmt.Sprintf("There is no node %q. Nothing was written.", s.On),
			words.DidYouMean(s.On, names, "use one of these in -schedule-on: "+words.List(names)))
		return
	}
	s.Authorize = true
	b.Schedule, b.MaxAge = &s, s.Period()+min(s.Period(), runTime)
	reached := "the other nodes"
	if strings.HasPrefix(m.in.Repository, "sftp:") {
		reached += " and the SFTP server"
	}
	m.comment("backup "+b.Name, "schedule puts a timer on "+s.On+". authorize gives it an ssh key for "+reached+".")
	if b.Incremental { // else the schedule can't open the images that earlier runs have stored
		b.DrillBudget = &schema.DrillBudget{Time: 5 * time.Minute, Gigabytes: schema.DefaultDrillGigabytes}
		m.comment("backup "+b.Name, "drill starts a few applications a day from the new backup, in isolation.\n"+
			"It downloads their data, which some providers charge for.")
	}
}
