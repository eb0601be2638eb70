package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestALossInASharedDirectoryConcernsItsOwner(t *testing.T) {
	// copyOf has files of 30 kB: those of the panel, and those of wiki. Ten more are blog's.
	copyOf := func(panel, wiki int64) state.BackupData {
		size := func(files int64) *state.Lasting { return &state.Lasting{Files: files, Bytes: files * 30000} }
		all := size(panel + wiki + 10)
		return state.BackupData{Kind: state.DataDirectory, Name: "/etc/panel", Found: true, Bytes: all.Bytes, Lasting: all,
			Owned: []state.OwnedPath{{Path: "blog", Applications: []string{"blog"}, Lasting: size(10)}, {Path: "wiki", Applications: []string{"wiki"}, Lasting: size(wiki)}}}
	}
	unmeasured := copyOf(7000, 100)
	unmeasured.Owned = nil
	withoutWiki := copyOf(10, 0)
	withoutWiki.Owned = withoutWiki.Owned[:1]
	for name, c := range map[string]struct {
		copies  []state.BackupData
		suspect string
	}{
		"a small part of the whole":            {[]state.BackupData{copyOf(7000, 100), copyOf(7000, 0)}, "wiki"},
		"most of the whole":                    {[]state.BackupData{copyOf(10, 7000), copyOf(10, 0)}, "wiki"},
		"a removed application":                {[]state.BackupData{copyOf(10, 7000), withoutWiki}, ""},
		"the rest too":                         {[]state.BackupData{copyOf(7000, 100), copyOf(0, 0)}, "blog panel wiki"},
		"some files are back":                  {[]state.BackupData{copyOf(7000, 100), copyOf(7000, 0), copyOf(5000, 60)}, "wiki"},
		"all files are back":                   {[]state.BackupData{copyOf(7000, 100), copyOf(7000, 0), copyOf(7000, 100)}, ""},
		"after a backup of an earlier release": {[]state.BackupData{unmeasured, copyOf(7000, 100)}, ""},
	} {
		var backups []state.Backup
		for i, d := range c.copies {
			at := time.Unix(int64(i)*3600, 0)
			backups = append(backups, state.Backup{ID: at.Format(state.IDTime), TakenAt: at, Data: MarkSuspectCopies([]state.BackupData{d}, "", backups, func(string) bool { return false })})
		}
		var suspect []string
		for _, application := range []string{"blog", "panel", "wiki"} {
			if backups[len(backups)-1].Data[0].For(func(name string) bool { return name == application }).IsSuspect() {
				suspect = append(suspect, application)
			}
		}
		if got := strings.Join(suspect, " "); got != c.suspect {
			t.Errorf("%s: suspect for %q, want %q", name, got, c.suspect)
		}
	}
	if d := copyOf(7000, 100); applicationBytes(&d, "wiki") != 3e6 || applicationBytes(&d, "panel") != 210e6 {
		t.Errorf("wiki has %d bytes, and the panel %d", applicationBytes(&d, "wiki"), applicationBytes(&d, "panel"))
	}
}
