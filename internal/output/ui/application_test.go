package ui

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// twoApplications has two full backups of notes and plain, which share an image, and a newer quick backup of notes.
func twoApplications(t *testing.T) Overview {
	t.Helper()
	o := fakeStore{}.Overview(t.Context(), false)
	backups := []state.Backup{backupOf(0), backupOf(1), backupOf(2)}
	for i := range backups {
		backups[i].Applications = map[string]string{"notes": "localhost/app", "plain": "localhost/app"}
		backups[i].Data = []state.BackupData{
			{Kind: state.DataImage, Name: "app", Application: "notes", OtherApplications: []string{"plain"}},
			{Kind: state.DataVolume, Name: "notes_data", Node: "m1", Application: "notes", Bytes: 1, Files: 1},
			{Kind: state.DataVolume, Name: "plain_data", Node: "m1", Application: "plain", Bytes: 1, Files: 1},
		}
	}
	backups[0].Kind, backups[0].Only, backups[0].Data = state.KindQuick, []string{"application.notes"}, backups[0].Data[:2]
	o.Repositories[0].Backups = backups
	return o
}

// textOf returns the text of a page's content.
func textOf(document string) string {
	_, document, _ = strings.Cut(document, "<main>")
	document, _, _ = strings.Cut(document, "</main>")
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(document, ""))
}

func expectTexts(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}

func TestApplicationOpensOnItsOwnBackup(t *testing.T) {
	document := (&page{Overview: twoApplications(t)}).applicationPage("plain", "")
	expectTexts(t, textOf(document), "plain_data", "back to Mon 9 Mar 2026, 03:01:00 UTC"+
		"requeen apply -restore="+backupOf(1).ID+" -only=application.plain")
	if strings.Contains(document, backupOf(0).ID) {
		t.Error("the quick backup of notes is offered for plain")
	}
}

func TestRequestedBackupIsNeverReplaced(t *testing.T) {
	damage := &state.Checks{Damage: &state.Damage{Sources: []string{"volume.plain_data"}}}
	for want, c := range map[string]struct {
		id     string
		change func(*state.Repository)
	}{
		"does not exist":           {"20200101T000000Z-abcdef", func(*state.Repository) {}},
		"is not a backup of plain": {backupOf(0).ID, func(*state.Repository) {}},
		"damaged: it is too short": {backupOf(2).ID, func(r *state.Repository) {
			r.Backups[2].Problem = &state.Problem{Text: "it is too short"}
		}},
		"This copy is damaged": {backupOf(2).ID, func(r *state.Repository) { r.Backups[2].Checked = damage }},
		"is in no repository that can be read": {backupOf(2).ID, func(r *state.Repository) {
			*r = state.Repository{Name: r.Name}
		}},
	} {
		o := twoApplications(t)
		c.change(&o.Repositories[0])
		text := textOf((&page{Overview: o}).applicationPage("plain", c.id))
		if !strings.Contains(text, want) || regexp.MustCompile(`-only=\w+\.plain`).MatchString(text) {
			t.Errorf("want %q and no restore of plain:\n%s", want, text)
		}
	}
}

func TestBackupsAreListedAndLinked(t *testing.T) {
	o, quick := twoApplications(t), backupOf(0).ID
	expectTexts(t, (&page{Overview: o}).overviewPage(),
		`href="backups?day=2026-03-10"`, `<a href="backup?id=`+quick+`" tabindex="-1"><rect class="quick"`)
	expectTexts(t, textOf((&page{Overview: o}).backupListPage("", 0)), "quick, only application.notes", "notes and plain")
	if day := (&page{Overview: o}).backupListPage("2026-03-09", 0); strings.Count(day, "backup?id=") != 1 {
		t.Errorf("one day lists other backups:\n%s", textOf(day))
	}
	one := (&page{Overview: o}).backupPage(quick)
	expectTexts(t, one, "source=volume.notes_data", "name=notes")
	if strings.Contains(one, "name=plain") {
		t.Error("the quick backup of notes links to plain")
	}
}

func TestVersionsOfOneMinuteDiffer(t *testing.T) {
	p := &page{Overview: twoApplications(t)}
	version := func(id string) FileVersion {
		return FileVersion{BackupPath: BackupPath{id, "volume.notes_data", "a.txt"}, FirstBackupID: id, BackupCount: 1}
	}
	p.writeMarkup("<main>")
	p.writeSearchResults(SearchResult{Versions: []FileVersion{
		version("20260301T030005Z-aaaaaa"), version("20260301T030040Z-bbbbbb"),
	}}, nil)
	if text := textOf(p.end()); !regexp.MustCompile(`newest.*03:00:40 UTC · bbbbbb.*\na.txtvolume.*03:00:05 UTC · aaaaaa`).MatchString(text) {
		t.Error(text)
	}
}

func TestOverviewCountsOnlyApplications(t *testing.T) {
	o := twoApplications(t)
	expectTexts(t, textOf((&page{Overview: o}).overviewPage()),
		"1 of 2 applications protected. 1 of 1 source without a known application protected.")
	o.Report.Protection = nil
	if text := textOf((&page{Overview: o}).overviewPage()); strings.Contains(text, "0 of 0") {
		t.Error(text)
	}
}

func TestApplicationPageLeavesAdviceToTheOverview(t *testing.T) {
	o := twoApplications(t)
	o.Hostname, o.Config.Dir = "admin1", "/etc/requeen"
	o.Report.Protection = []verdict.Application{
		{Name: "plain", State: verdict.NotProtected, Reason: "its backup is old", Remedy: "requeen apply -backup"},
	}
	text := textOf((&page{Overview: o}).applicationPage("plain", ""))
	expectTexts(t, text, "The overview says what to do", "on admin1, in /etc/requeen")
	if strings.Contains(text, "apply -backup") {
		t.Error(text)
	}
}
