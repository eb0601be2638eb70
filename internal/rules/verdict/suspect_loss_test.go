package verdict

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// describedCopy returns the copy of a PostgreSQL with tables as NAME=ROWS, or NAME=~ROWS for an estimate.
func describedCopy(text string) state.BackupData {
	d := state.BackupData{Kind: state.DataVolume, Name: "db", Lasting: &state.Lasting{Files: 900, Bytes: 100 << 20},
		Databases: []state.Database{{Kind: state.PostgreSQL, Name: "db", Method: state.ByBaseBackup, Directory: "."}}}
	var tables []state.Table
	for field := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(field, "=")
		number, _ := strconv.ParseInt(strings.TrimPrefix(value, "~"), 10, 64)
		switch name {
		case "ACCEPT", "RELEASED":
		case "MIB":
			d.Lasting.Bytes = number << 20
		case "CRASHED":
			d.Crashing = []string{"db"}
		case "DOWN":
			d.Databases = nil
		case "FILES":
			d.Instances = []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: "one"}}
		case "MAYSHRINK":
			d.MayShrink = true
		case "QUIESCED":
			d.Quiesced, d.Databases = []string{"db"}, nil
		case "NEWHOME":
			d.IsAccepted = true
		case "SILENT":
			d.Silent = []string{"db"}
		case "STEADY":
			d.Steady = []string{"db"}
		case "PAUSED":
			d.Databases[0].Method = state.ByPause
		case "REDIS":
			d.Databases[0].Kind, d.Databases[0].Name = "redis", value
		default:
			t := state.NewTable(name, number)
			t.Estimated, t.Unknown = value[0] == '~', value == "?"
			tables = append(tables, t)
		}
	}
	if tables != nil {
		d.Contents = []state.Contents{state.NewContents(d.Databases[0].Kind, d.Databases[0].Name, tables)}
	}
	return d
}

func TestLossesOverSeveralBackups(t *testing.T) {
	const day, hour = 24 * time.Hour, time.Hour
	for name, c := range map[string]struct {
		interval time.Duration
		copies   string // the oldest first; a suspect one begins with !, and one with a message with +
	}{
		"truncated, and restored":      {day, "orders=~100000, !orders=0, !orders=6000, !orders=9 other=~100000, !DOWN, orders=~100000"},
		"just over half again":         {day, "orders=1000, !orders=4, !orders=510, orders=950"},
		"bytes just over half again":   {day, "MIB=59, !MIB=0, !MIB=31, MIB=58"},
		"spread over hours":            {hour, "orders=1000, orders=800, orders=600, +orders=450, orders=440, orders=700, orders=1000"},
		"bytes spread over hours":      {hour, "MIB=100, MIB=70, +MIB=45, MIB=44"},
		"spread over days":             {day, "orders=1000, orders=800, orders=600, orders=450"},
		"accepted":                     {hour, "orders=5000, !orders=9, ACCEPT orders=9, orders=900, orders=901, !orders=0"},
		"lost while it was down":       {day, "orders=5000, DOWN, DOWN, !orders=0"},
		"a small table is emptied":     {day, "a=9000 users=20, a=9000 users=21, a=9000 users=21, a=9000 users=25, !a=9000 users=0, !a=9000 users=3"},
		"a table is gone":              {day, "a=9000 orders=2000, +a=9000, a=9000"},
		"sessions hide no loss":        {day, "orders=500 sessions=9000, !orders=0 sessions=9000"},
		"sessions":                     {day, "orders=50 sessions=9000, orders=50 sessions=0"},
		"a burst in a queue":           {day, "a=9000 mail=0, a=9000 mail=2000, +a=9000 mail=0"},
		"a known queue":                {day, "mail=9, mail=0, mail=30, mail=2, mail=5000, +mail=0, mail=900, mail=3"},
		"renamed":                      {hour, "orders=5000, +purchases=5010, purchases=5020"},
		"renamed, then truncated":      {day, "a=9000 orders=5000, +a=9000 purchases=5010, !a=9000 purchases=0"},
		"an old partition":             {day, "a=9000 events_2026_01=2000, a=9000"},
		"compacted":                    {day, "orders=5000, orders=5000 MIB=20"},
		"statistics are reset":         {day, "orders=~900000, orders=~10000, orders=~900000, orders=~400000"},
		"most of a large table":        {day, "orders=~900000, +orders=~20000, orders=~250000"},
		"locked":                       {day, "orders=5000, orders=?, orders=5000, !orders=0, !orders=?"},
		"flushed":                      {day, "REDIS=kv db0=5000, !REDIS=kv db0=0"},
		"a flushed cache":              {day, "REDIS=shop_cache db0=5000, REDIS=shop_cache db0=0"},
		"crashes, and is stopped":      {day, "a=1, !CRASHED DOWN, !CRASHED PAUSED, !DOWN, a=1, DOWN"},
		"96 % of one table":            {day, "a=~200000 b=5000, a=~200000 b=5000, +a=~200000 b=200"},
		"a purge recurs":               {hour, "a=50 b=9000, +a=50 b=500, a=50 b=8000, a=50 b=400, a=50 b=3000, +a=50 b=0"},
		"a compaction recurs":          {hour, "MIB=9, +MIB=2, MIB=9, MIB=2, MIB=3"},
		"a purge, then a truncation":   {hour, "a=5000 b=9000, +a=5000 b=500, a=5500 b=500, !a=0 b=500"},
		"a purge during an alarm":      {hour, "a=5000 b=9000, !a=0 b=9000, !+a=0 b=500, !a=0 b=500"},
		"test data, then real data":    {day, "a=9000 b=300, +a=9000 b=0, a=9000 b=60500, +a=9000 b=0"},
		"dropped twice":                {day, "a=9000 b=2000, +a=9000, a=9000 b=2000, +a=9000, a=9000 b=2000, a=9000"},
		"only migrations are left":     {day, "orders=60500 versions=40, !versions=40"},
		"a repair loses a table":       {day, "a=9000 b=2000, !CRASHED DOWN, !CRASHED DOWN, +a=9000, a=9000"},
		"a drop beside a truncation":   {hour, "a=5000 b=2000 c=900, !+a=0 c=900, !a=0 c=900"},
		"another table fills":          {day, "a=9000 b=500 c=0, +a=9000 b=0 c=600"},
		"the largest table is dropped": {day, "a=300 history=50000, +a=300"},
		"a drop after a rollback":      {hour, "a=2000 b=9000, !a=0 b=9000, ACCEPT a=0 b=9000, a=2000 b=9000, +a=2000"},
		"no longer counted":            {hour, "a=5000, +PAUSED, PAUSED, !a=0"},
		"a cache of Dokploy":           {day, "REDIS=shop-cache-x7k2qp db0=500, REDIS=shop-cache-x7k2qp db0=0"},
		"a released alarm lasts":       {day, "a=9000 b=2000, !RELEASED a=9000, !a=9000, a=9000 b=2000"},
		"has crashed once":             {day, "a=1, CRASHED a=1"},
		"never ran":                    {day, "CRASHED DOWN, CRASHED DOWN"},
		"crashes in its first backup":  {day, "!CRASHED DOWN FILES, FILES a=1"},
		"never met, and then stopped":  {day, "!CRASHED DOWN FILES, !DOWN FILES SILENT, DOWN FILES SILENT STEADY"},
		"crashes in a new home":        {day, "a=1, NEWHOME CRASHED DOWN, !CRASHED DOWN"},
		"a tool that failed earlier":   {day, "DOWN FILES, !CRASHED DOWN FILES, DOWN FILES"},
		"crashes under quiesce":        {day, "QUIESCED FILES, !QUIESCED FILES CRASHED, !QUIESCED FILES, QUIESCED FILES STEADY"},
		"crashes, and may shrink":      {day, "MAYSHRINK a=1, !MAYSHRINK CRASHED DOWN"},
		"an accepted crash, and more":  {day, "a=1, !CRASHED DOWN, ACCEPT CRASHED DOWN, CRASHED DOWN, a=1, !CRASHED DOWN"},
	} {
		var earlier []state.Backup
		for i, text := range strings.Split(c.copies, ", ") {
			text, want := strings.CutPrefix(text, "!")
			text, wantsMessage := strings.CutPrefix(text, "+")
			d := describedCopy(text)
			d.TakenAt = time.Unix(0, 0).Add(time.Duration(i) * c.interval)
			d = MarkSuspectCopies([]state.BackupData{d}, "state", earlier, func(string) bool { return strings.Contains(text, "ACCEPT") })[0]
			if strings.Contains(text, "RELEASED") {
				d.Suspect, d.LostSince, d.LostTables = "has lost a table", "0", []string{state.NewTable("b", 0).Mark}
			}
			changes := DataChangesForManifest([]state.BackupData{d}, "state", earlier, d.TakenAt)
			if slices.ContainsFunc(changes, func(c state.DataChange) bool { return c.At.Equal(d.TakenAt) }) != wantsMessage {
				t.Errorf("%s: copy %d (%s) has the changes %+v", name, i, text, changes)
			}
			if d.IsSuspect() != want || strings.Contains(d.Suspect, "orders") {
				t.Errorf("%s: copy %d (%s) has the doubt %q", name, i, text, d.Suspect)
			}
			earlier = append(earlier, state.Backup{ID: fmt.Sprint(i), Backup: "state", TakenAt: d.TakenAt, Changes: changes, Data: []state.BackupData{d.Public()}})
		}
	}
}

func TestARewriteOverHoursIsOneChange(t *testing.T) {
	var earlier []state.Backup
	for hour, old := range []int64{700, 500, 300, 100, 0} {
		at := time.Unix(int64(hour)*3600, 0)
		copies := []state.BackupData{{Kind: state.DataVolume, Name: "uploads", TakenAt: at, Lasting: &state.Lasting{Files: 700, Bytes: 1 << 20, Old: old}}}
		earlier = append(earlier, state.Backup{ID: fmt.Sprint(hour), TakenAt: at, Data: copies, Changes: DataChangesForManifest(copies, "", earlier, at)})
	}
	if got := earlier[4].Changes; len(got) != 1 || got[0].Before != "0" {
		t.Errorf("%+v", got)
	}
}

func TestAnUpgradedDatabaseCanStart(t *testing.T) {
	copyOf := func(mark, image, tables string) []state.BackupData {
		d := describedCopy(tables)
		d.Databases[0].Image, d.Instances = image, []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: mark}}
		return []state.BackupData{d}
	}
	earlier := []state.Backup{{ID: "1", Backup: "state", Data: copyOf("a", "15", "orders=500 users=4")}}
	for _, c := range []struct {
		image, tables string
		want          state.Grade
	}{
		{"17", "orders=520 users=4", state.GradeSuspect},
		{"17", "orders=0 users=4", state.GradeRuined},
		{"17", "", state.GradeRuined},
		{"15", "orders=520 users=4", state.GradeRuined},
	} {
		if d := MarkSuspectCopies(copyOf("b", c.image, c.tables), "state", earlier, func(string) bool { return false })[0]; d.Grade() != c.want {
			t.Errorf("%+v: grade %d, %s", c, d.Grade(), d.Suspect)
		}
	}
}

func TestARestoredCrashLoopStaysSuspect(t *testing.T) {
	var earlier []state.Backup
	for i, text := range []string{"a=1", "CRASHED DOWN", "CRASHED DOWN", "CRASHED DOWN"} {
		d := describedCopy(text)
		if d.TakenAt = time.Unix(int64(i)*3600, 0); i == 2 {
			d.RestoredFrom = "1"
		}
		d = MarkSuspectCopies([]state.BackupData{d}, "state", earlier, func(string) bool { return false })[0]
		if d.Grade().IsGood() != (i == 0) {
			t.Errorf("copy %d has the grade %d", i, d.Grade())
		}
		earlier = append(earlier, state.Backup{ID: fmt.Sprint(i), Backup: "state", TakenAt: d.TakenAt, Data: []state.BackupData{d.Public()}})
	}
}
