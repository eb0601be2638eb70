package view_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
)

// A manifest that anybody may have written adds no line of its own to what is said of
// it: neither that it is verified, nor anything else.
func TestAManifestStaysOnItsLines(t *testing.T) {
	const forged = "x\n  state          verified (raft)"
	b := state.Backup{ID: "20260301T031000Z-0a1b2c", Cluster: "prod", Backup: forged, Node: forged, NodeID: forged, Address: forged, EngineVersion: forged, Epoch: forged,
		SwarmID: forged, Recipients: []string{forged}, Consistency: forged, Kind: forged, KeySHA256: forged, Autolocked: true, Signature: &state.Signature{Key: forged},
		Raft:    state.RaftReport{Members: []state.Member{{NodeID: forged, Addr: forged}}},
		Data:    []state.BackupData{{Kind: forged, Name: forged, Node: forged}},
		Problem: &state.Problem{Code: diag.BackupNotSigned, Text: "its manifest is not signed"}}
	for _, colour := range []bool{false, true} {
		var one, all bytes.Buffer
		view.Screen{Out: &one, Width: 80, Color: colour, Verbose: true}.Backup(b, "nas", time.Now())
		view.Screen{Out: &all, Width: 80, Color: colour, Verbose: true}.Backups([]state.Repository{{Name: "nas", Backups: []state.Backup{b}}}, time.Now())
		for line := range strings.Lines(one.String() + all.String()) {
			if strings.HasPrefix(line, "  state ") && strings.Contains(line, "verified") {
				t.Errorf("it says of itself: %s", line)
			}
		}
		if !strings.Contains(one.String(), "suspect: its manifest is not signed") {
			t.Errorf("it is not told that it is suspect:\n%s", one.String())
		}
	}
}

// TestABackupSaysHowItWasTaken: of a manager that ran on, or of one that was stopped.
func TestABackupSaysHowItWasTaken(t *testing.T) {
	for _, how := range []string{state.CopyLive, state.CopyStopped} {
		var out bytes.Buffer
		view.Screen{Out: &out, Width: 200}.Backup(state.Backup{Node: "m2", EngineVersion: "28.5.2", Consistency: how}, "nas", time.Now())
		if !strings.Contains(out.String(), "from m2, engine 28.5.2, "+how+"\n") {
			t.Errorf("of a backup that is %s:\n%s", how, out.String())
		}
	}
}

// TestADamagedManifestTellsNothing: its ID has the time, and all else is unknown.
func TestADamagedManifestTellsNothing(t *testing.T) {
	var out bytes.Buffer
	b := state.Backup{ID: "20260301T031000Z-0a1b2c", Cluster: "prod", Problem: &state.Problem{Code: diag.BackupDamaged, Text: "its manifest can't be read"}}
	view.Screen{Out: &out}.Backups([]state.Repository{{Name: "nas", Backups: []state.Backup{b}}}, time.Date(2026, 3, 4, 5, 10, 0, 0, time.UTC))
	if !strings.Contains(out.String(), "20260301T031000Z-0a1b2c  3 d 2 h  -       -     -     damaged: its manifest can't be read") {
		t.Errorf("it says\n%s", out.String())
	}
}
