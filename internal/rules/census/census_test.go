package census

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// listing has a backup for each letter, a day apart. A mark after it makes it pinned (^), destroyed (!) or unread (?),
// or turns it into a note of a removal (-) or of a loss (*).
func listing(text string) *state.Repository {
	r := &state.Repository{}
	for _, c := range text {
		switch last := len(r.Backups) - 1; c {
		case '^':
			r.Backups[last].Pinned = &state.Pin{}
		case '!', '?':
			r.Backups[last].Problem = &state.Problem{Code: map[rune]string{'!': diag.BackupDamaged, '?': diag.BackupUnread}[c]}
		case '-', '*':
			r.Absences = append(r.Absences, state.Absence{ID: r.Backups[last].ID, Cause: map[rune]string{'-': state.AbsenceRemoved, '*': state.AbsenceLost}[c]})
			r.Backups = r.Backups[:last]
		default:
			r.Backups = append(r.Backups, state.Backup{ID: string(c), Backup: "all", Kind: state.KindRegular, TakenAt: time.Unix(int64(c)*86400, 0)})
		}
	}
	return r
}

func TestLosses(t *testing.T) {
	for name, c := range map[string]struct {
		listings []string
		lost     string
	}{
		"emptied":                  {[]string{"ab", ""}, "ab"},
		"begun anew by another":    {[]string{"ab", "c"}, "ab"},
		"the alarm lasts":          {[]string{"ab", "", "cdef"}, "ab"},
		"partly back":              {[]string{"ab", "c", "bc"}, "a"},
		"overwritten":              {[]string{"ab", "a!b!"}, "ab"},
		"never seen whole":         {[]string{"a!b", "b"}, ""},
		"unread":                   {[]string{"ab", "a?b"}, ""},
		"unread, then gone":        {[]string{"ab", "a?b", "b"}, "a"},
		"removed":                  {[]string{"ab", "a-b"}, ""},
		"accepted":                 {[]string{"ab", "b", "a*a-b"}, ""},
		"noted by another machine": {[]string{"a*b"}, "a"},
		"pruned without a note":    {[]string{"abc", "xyz"}, ""},
		"pinned":                   {[]string{"a^bc", "xyz"}, "a"},
		"rotating disks":           {[]string{"ac", "bd", "ace", "bdf"}, ""},
		"loss on a rotating disk":  {[]string{"ac", "bd", "a"}, "c"},
		"an earlier snapshot":      {[]string{"bcd", "abc"}, "d"},
	} {
		var h History
		for _, text := range c.listings {
			h = h.WithRepositoryListing(listing(text), Rules{"all": {Last: 3}}, time.Unix(1e9, 0))
		}
		lost := ""
		for _, a := range h[0].VanishedBackups() {
			lost += a.ID
		}
		if lost != c.lost {
			t.Errorf("%s: lost %q, want %q", name, lost, c.lost)
		}
	}
}

func TestWiderRulesMissNoPrunedBackup(t *testing.T) {
	now := time.Unix(1e9, 0)
	h := History{}.WithRepositoryListing(listing("ab"), Rules{"all": {Last: 2}}, now).WithRepositoryListing(listing("yz"), Rules{"all": {Last: 9}}, now)
	if lost := h[0].VanishedBackups(); len(lost) > 0 {
		t.Error(lost)
	}
}

func TestABackupThatIsHeldBeyondTheNumbersIsMissed(t *testing.T) {
	now, rules := time.Unix(1e9, 0), Rules{"all": {Last: 1}}
	lastCopy, beforeLoss, muchLater := listing("abc"), listing("abc"), listing("c")
	wiki := []state.BackupData{{Kind: state.DataVolume, Name: "wiki", Files: 9, Bytes: 900}}
	lastCopy.Backups[0].Data, lastCopy.Backups[1].Data = wiki, wiki
	beforeLoss.Backups[2].Changes = []state.DataChange{{Before: "b"}}
	muchLater.Absences = slices.Repeat([]state.Absence{{ID: "x", Cause: state.AbsencePruned, SeenAt: now.Add(time.Hour)}}, 100)
	for _, first := range []*state.Repository{lastCopy, beforeLoss} {
		h := History{}.WithRepositoryListing(first, rules, now)
		if lost := h.WithRepositoryListing(listing("c"), rules, now)[0].VanishedBackups(); len(lost) != 1 || lost[0].ID != "b" {
			t.Errorf("lost %v, want b", lost)
		}
		for _, pruned := range []*state.Repository{listing("b-c"), muchLater} {
			if lost := h.WithRepositoryListing(pruned, rules, now)[0].VanishedBackups(); len(lost) > 0 {
				t.Errorf("a false alarm for %v", lost)
			}
		}
	}
}

func TestAnotherSwarmsBackupsHideNoLoss(t *testing.T) {
	rules, now := Rules{"all": {Last: 2}}, time.Unix(1e9, 0)
	all := listing("abcd")
	for i, swarm := range []string{"first", "first", "second", "second"} {
		all.Backups[i].SwarmID = swarm
	}
	h := History{}.WithRepositoryListing(all, rules, now).WithRepositoryListing(&state.Repository{Backups: all.Backups[1:]}, rules, now)
	if lost := h[0].VanishedBackups(); len(lost) != 1 || lost[0].ID != "a" {
		t.Errorf("lost: %v", lost)
	}
}
