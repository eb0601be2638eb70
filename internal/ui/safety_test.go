package ui

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/status"
)

func TestSafetyIsOnThePrivatePageOnly(t *testing.T) {
	o := fakeStore{}.Overview(t.Context(), false)
	o.Report.Repositories = []status.Repository{{Name: "bucket", Safety: &state.Safety{Result: state.Deletable}}}
	const line = "can be deleted from the server"
	if private, public := (&page{Overview: o}).overview(), Public(o); !strings.Contains(private, line) || strings.Contains(public, line) {
		t.Errorf("private:\n%s\npublic:\n%s", private, public)
	}
}
