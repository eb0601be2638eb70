package host

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// RecordRun adds a run that stores a backup or a WAL stream to the host's history of a cluster, and returns that history.
func (h *Host) RecordRun(ctx context.Context, cluster, id string, at time.Time) (*state.HostHistory, error) {
	if err := checkName("cluster", cluster); err != nil {
		return nil, err
	}
	if err := checkName("run", id); err != nil {
		return nil, err
	}
	defer h.noteChangedRecords()
	const lineageLength = 12
	line, err := h.Output(ctx, ssh.Command{Script: scripts.RecordRun, Root: true, Args: []string{h.pool.stateDir(), cluster, id,
		strconv.FormatInt(at.Unix(), 10), rand.Text()[:lineageLength], strconv.Itoa(state.MaxRememberedRuns)}})
	if err != nil {
		return nil, h.refused(err)
	}
	history := parseHistory(line)
	if history == nil {
		return nil, fmt.Errorf("%s: its history of runs can't be read", h.Target().Name)
	}
	return history, nil
}

// parseHistory parses the line that record_run.sh writes. It returns nil if that is absent or damaged.
func parseHistory(line string) *state.HostHistory {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return nil
	}
	history := &state.HostHistory{Lineage: fields[0]}
	for _, field := range fields[1:] {
		var run state.RememberedRun
		var seconds int64
		if _, err := fmt.Sscanf(strings.ReplaceAll(field, ",", " "), "%s %d %d", &run.ID, &run.Serial, &seconds); err != nil {
			return nil
		}
		run.At = time.Unix(seconds, 0).UTC()
		history.Runs = append(history.Runs, run)
	}
	return history
}
