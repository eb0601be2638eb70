package observation

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/rules/census"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/schema"
)

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}

// heard is what was said until somebody had enough.
type heard struct {
	strings.Builder
	enough func()
}

func (h *heard) Write(p []byte) (int, error) {
	defer h.enough()
	return h.Builder.Write(p)
}

// TestWhoIsWaitedForIsTold: a host whose login hangs is named once, however often it is looked
// at, with the time that it has.
func TestWhoIsWaitedForIsTold(t *testing.T) {
	bin := t.TempDir()
	const hangs = "#!/bin/sh\necho 'debug1: Remote protocol version 2.0, remote software version OpenSSH_9.2p1' >&2\nexec sleep 600\n"
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(hangs), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	workspacetest.EnterConfig(t, "")
	ctx, enough := context.WithTimeout(t.Context(), time.Minute)
	defer enough()
	said := &heard{enough: enough}
	s := workspacetest.New(t, io.Discard, said)
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	observer := NewObserver(s)
	for ctx.Err() == nil { // under load ssh may take longer than this to say anything
		_, _ = observer.Observe(ctx, observe.Options{HostTimeout: time.Second})
	}
	once := said.String()
	observer.reportSlowHost("m1", 7*time.Minute)
	if text := said.String(); text != once || !strings.Contains(text, "m1 is slow to respond") || !strings.Contains(text, "waits up to 7m without progress") {
		t.Errorf("it says %q", text)
	}
}

func TestADamagedCensusIsReadFromItsCopy(t *testing.T) {
	c := newVanishedBackupDetector(workspacetest.With(t, &schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "main"}}}))
	if err := errors.Join(c.writeBackupList("main", make(census.History, 1)), os.WriteFile(c.backupListPath("main"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if len(c.readSavedBackupLists()["main"]) != 1 {
		t.Error("the census has begun anew")
	}
}

func TestAnInventoryEndsWithItsViewOfTheRepositories(t *testing.T) {
	ws := workspacetest.With(t, &schema.Config{})
	known := WithInventory(ws, &state.State{})
	if ws.SwitchRepositoriesToAsOf(""); known.ObservationWithHostData() == nil {
		t.Error("the inventory is gone although -as-of is the same")
	}
	if ws.SwitchRepositoriesToAsOf("/then")(); known.ObservationWithHostData() != nil || known.Latest == nil {
		t.Errorf("after a change of -as-of and back: %+v", known)
	}
}
