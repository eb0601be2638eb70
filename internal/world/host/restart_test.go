package host

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestParseRestartStatus(t *testing.T) {
	for lines, want := range map[string]state.InstallPhase{
		"":                       state.InstallNone,
		"attempt=1\nrunning=1\n": state.InstallRunning,
		"attempt=1\nexit=0\n":    state.InstallSucceeded,
		"attempt=1\nexit=100\n":  state.InstallFailed,
		"attempt=1\nexit=\n":     state.InstallFailed, // killed, as by a reboot
	} {
		status, _, err := parseRestartStatus("boot_id=b\n" + lines + "end=\n")
		if err != nil || status.BootID != "b" || status.Install != want {
			t.Errorf("%q: %+v, %v", lines, status, err)
		}
	}
	if _, _, err := parseRestartStatus("boot_id=b\nattempt=1\n"); err == nil {
		t.Error("a truncated answer was accepted")
	}
}
