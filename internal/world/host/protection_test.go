//go:build slow

package host

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

func TestProtectionIsReadBack(t *testing.T) {
	f := newScheduleHost(t)
	probed := func() *state.AppliedProtection {
		facts, err := f.host.Probe(t.Context(), ProbeOptions{Cluster: "prod"})
		if err != nil {
			t.Fatal(err)
		}
		return facts.Host.Protection
	}
	block := state.Protection{Backup: "state", Settings: []state.ProtectionSetting{{Name: "exclude_files", Values: []string{"a\\n \"%s\" $HOME\nb=c"}}}}
	record := state.AppliedProtection{At: time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC), Blocks: []state.Protection{block}}
	if err := f.host.WriteAppliedProtection(t.Context(), "prod", "machine2", record); !errors.Is(err, ErrGuard) || probed() != nil {
		t.Errorf("on another machine: %v", err)
	}
	if err := f.host.WriteAppliedProtection(t.Context(), "prod", "machine1", record); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(&record, probed()); diff != "" {
		t.Error(diff)
	}
	write(t, f.path("state/protection/prod"), `{"at":"2025-03-10T03:00:00Z","blo`, 0o600)
	if have := probed(); have != nil {
		t.Errorf("a damaged record is read as %+v", have)
	}
	s := theSchedule()
	s.Protection = &block
	if diff := cmp.Diff(&block, f.scheduled(s).Protection); diff != "" {
		t.Error(diff)
	}
}
