package systemd

import (
	"strings"
	"testing"
)

var theJob = Job{Cluster: "prod", Backup: "state", Dir: "/var/lib/requeen/schedules/prod:state"}

func theUnits() ScheduleUnits {
	return ScheduleUnits{At: "03:10", TimeZone: "Europe/Amsterdam", Flags: ScheduleFlags{Node: "m1", FreshSeconds: 3600}}
}

// TestAPowerCutIsMadeUpFor: while a run is at work its timer seems not to have run for more than a week, so
// that systemd begins it again once the host is back, also a weekly one that was days late. One that runs
// every so often does so by itself.
func TestAPowerCutIsMadeUpFor(t *testing.T) {
	u := theUnits()
	const stamp = " /var/lib/systemd/timers/stamp-requeen-schedule-prod:state.timer\n"
	text := u.service(theJob)
	for _, want := range []string{"\nExecStartPre=-/bin/touch -d \"8 days ago\"" + stamp, `= stopping ] || touch "$$0"'` + stamp, "\nExecStart=/bin/sh "} {
		if !strings.Contains(text, want) {
			t.Errorf("it lacks %q:\n%s", want, text)
		}
	}
	u.At, u.EverySeconds = "", 3600
	if text := u.service(theJob); strings.Contains(text, "touch") || !strings.Contains(text, "\nExecStart=/bin/sh ") {
		t.Errorf("it changes when its timer ran:\n%s", text)
	}
}

// TestWhatACommandLeavesRunningOutlivesTheRun: with a service systemd kills all that it has started,
// and a database that the command after the data has started would be down until somebody sees it.
func TestWhatACommandLeavesRunningOutlivesTheRun(t *testing.T) {
	for commands, want := range map[bool]string{false: "\nKillMode=mixed\n", true: "\nKillMode=process\n"} {
		u := theUnits()
		u.Open.Commands = commands
		if text := u.service(theJob); !strings.Contains(text, want) {
			t.Errorf("with commands %v it lacks %q:\n%s", commands, want, text)
		}
	}
}

// TestScheduleWithCommandsIsNotConfined: what a command finds by hand it finds in a run.
func TestScheduleWithCommandsIsNotConfined(t *testing.T) {
	u := theUnits()
	u.Open.Commands, u.DataSeconds = true, 60
	text := u.service(theJob)
	for _, word := range []string{"Protect", "PrivateTmp", "NoNewPrivileges", "Restrict", "SystemCall"} {
		if strings.Contains(text, word) {
			t.Errorf("it has %s:\n%s", word, text)
		}
	}
	if !strings.Contains(text, "\nTimeoutStartSec=43260\n") || !strings.Contains(text, "\nTimeoutStopSec=270\n# ") || !strings.HasSuffix(text, "by hand.\n") {
		t.Errorf("it is cut:\n%s", text)
	}
}

// TestARunThatDiesIsSeenTo: its process was killed, or found no manager, and its host lives on. systemd
// begins what gives services their scale back, with how the process ended.
func TestARunThatDiesIsSeenTo(t *testing.T) {
	u := theUnits()
	for _, every := range []int64{0, 3600} {
		if every > 0 {
			u.At, u.EverySeconds = "", every
		}
		text := u.service(theJob)
		_, after, _ := strings.Cut(text, "\nExecStopPost=-/bin/sh -c 'case $$SERVICE_RESULT:$$EXIT_CODE in ")
		after, _, _ = strings.Cut(after, "\n")
		for _, want := range []string{"EXIT_CODE=crashed; exec systemd-run ", "--property=Restart=on-abnormal", `"-after=$$EXIT_CODE"' requeen-after-prod:state /bin/sh `, " backup run state "} {
			if !strings.Contains(after, want) {
				t.Errorf("every %d: it lacks %q:\n%s", every, want, text)
			}
		}
	}
}
