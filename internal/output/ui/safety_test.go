package ui

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestSafetyIsOnThePrivatePageOnly(t *testing.T) {
	o := fakeStore{}.Overview(t.Context(), false)
	o.Report.Repositories = []status.Repository{{Name: "bucket", Safety: &state.Safety{Result: state.SafetyDeletable}}}
	const line = "can be deleted from the server"
	if private, public := (&page{Overview: o}).overviewPage(), PublicOverviewHTML(o); !strings.Contains(private, line) || strings.Contains(public, line) {
		t.Errorf("private:\n%s\npublic:\n%s", private, public)
	}
}

func TestThePageGoesStaleWithMaxAge(t *testing.T) {
	o := fakeStore{}.Overview(t.Context(), false)
	o.Config.Backups = []schema.Backup{{Name: "state", MaxAge: 2 * time.Hour}}
	if want := `data-stale="` + o.Report.ObservedAt.Add(4*time.Hour).Format(time.RFC3339); !strings.Contains(PublicOverviewHTML(o), want) {
		t.Errorf("the page lacks %s", want)
	}
}

func TestThePageShowsEarlierDamage(t *testing.T) {
	o := fakeStore{}.Overview(t.Context(), false)
	o.Report.Findings = []status.Finding{{Severity: status.Note, Code: diag.SourcesDamaged}}
	if text := PublicOverviewHTML(o); !strings.Contains(text, "Stored data is damaged") {
		t.Error(text)
	}
}
