package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// preflightMarkerFileName is the name of the marker file that a schedule's directory contains until the schedule has passed
// its preflight check. The file's first line is one of the Rehearsal constants of package state. While that is
// RehearsalPending, the second line is the Rehearsal as JSON.
const preflightMarkerFileName = "rehearsal"

// PreflightTimeout limits how long a schedule's preflight check tries repositories and nodes. All are tried concurrently.
const PreflightTimeout = 3 * time.Minute

// Rehearsal describes the preflight check of a new schedule: the repositories and nodes that the schedule must be able
// to reach from its host.
type Rehearsal struct {
	// ProbeToken is the random token that was written to each repository. The host must find it there, to prove that it sees
	// the same repository.
	ProbeToken string `json:"probe"`
	// Repositories lists the labels of the repositories that contain the probe token.
	Repositories []string `json:"repositories"`
	// Nodes lists the nodes to which the schedule must be able to log in.
	Nodes []string `json:"nodes"`
}

// RehearsalResult is the result of a schedule's preflight check.
type RehearsalResult struct {
	// Findings lists the problems that the check has found.
	Findings diag.Diagnostics `json:"findings"`
	// SeesDifferentRepository reports whether a repository's URL leads to a different repository on the schedule's host, while no
	// repository has passed the check.
	SeesDifferentRepository bool `json:"elsewhere"`
	// FindingIndexByRepository maps the label of each repository that can't be used to the index of its diagnostic in Findings.
	FindingIndexByRepository map[string]int `json:"unusable,omitempty"`
}

// Verdict returns the first line for the marker file of the preflight check. It returns "" if the check has passed and
// untried, the list of nodes that the check had to skip, is empty.
func (r RehearsalResult) Verdict(untried []string) string {
	switch {
	case r.SeesDifferentRepository:
		return state.RehearsalElsewhere
	case len(r.Findings) > 0:
		return state.RehearsalFailed
	case len(untried) > 0:
		return state.RehearsalPartial + " " + strings.Join(untried, " ")
	}
	return ""
}

// parsePreflightVerdict parses the first line of a preflight check's marker file. For a check that passed but skipped
// nodes, it returns an empty verdict and those nodes, because such a check counts as passed while the nodes are down.
func parsePreflightVerdict(line string) (verdict string, untried []string) {
	if nodes, isPartial := strings.CutPrefix(line, state.RehearsalPartial+" "); isPartial {
		return "", strings.Fields(nodes)
	}
	return line, nil
}

func (r *Rehearsal) pendingMarkerContent() []byte {
	text, _ := json.Marshal(r) // Strings always marshal.
	return fmt.Appendf(nil, "%s\n%s\n", state.RehearsalPending, text)
}

// ReadPreflightMarker reads the preflight check's marker file of a schedule on this machine. Its argument is the directory of
// the schedule's files, as passed with -given. The verdict is "" if there is no marker. r is set only while the check
// is pending.
func ReadPreflightMarker(filesDir string) (verdict string, r Rehearsal, err error) {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(filesDir), preflightMarkerFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", r, nil
	}
	verdict, rest, _ := strings.Cut(string(text), "\n")
	if verdict == state.RehearsalPending {
		err = json.Unmarshal([]byte(rest), &r)
	}
	return verdict, r, err
}

// RunPreflightCheck runs, on the host, the preflight check that PutSchedule has stored with the schedule.
func (h *Host) RunPreflightCheck(ctx context.Context, s Schedule) (r RehearsalResult, err error) {
	return h.runPreflightCheck(ctx, s, "")
}

// trialDirectory is the subdirectory of a schedule's directory that holds the files of TrySchedule.
const trialDirectory = "/trial"

// TrySchedule runs the preflight check of a schedule from a temporary copy of its files, which has no SSH key. The
// installed schedule is not changed, and its timers keep running.
func (h *Host) TrySchedule(ctx context.Context, s Schedule) (RehearsalResult, error) {
	if err := h.uploadSchedule(ctx, s, trialDirectory); err != nil {
		return RehearsalResult{}, err
	}
	return h.runPreflightCheck(ctx, s, trialDirectory)
}

func (h *Host) runPreflightCheck(ctx context.Context, s Schedule, subdirectory string) (r RehearsalResult, err error) {
	out, err := h.RunAsSchedule(ctx, ScheduleCommand{
		ClusterLabel: s.Cluster, BackupLabel: s.Backup, subdirectory: subdirectory,
		Args: []string{"backup", "run", s.Backup, "-rehearse"}, Timeout: PreflightTimeout + 30*time.Second,
	})
	if err == nil && json.Unmarshal([]byte(out.Stdout), &r) != nil {
		stderr := strings.Join(strings.Fields(out.Stderr), " ")
		err = fmt.Errorf("requeen exited on the host with status %d: %s", out.ExitStatus, stderr)
	}
	return r, err
}

// RecordPreflightVerdict writes the verdict of a schedule's preflight check to its marker file on the host. An empty verdict
// means that the check has passed, and removes the file.
func (h *Host) RecordPreflightVerdict(ctx context.Context, s Schedule, verdict string) error {
	args := []string{h.pool.stateDir(), s.name(), s.Cluster, strconv.FormatUint(s.Token, 10), s.MachineID, verdict}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.RecordPreflightVerdict, Args: args, Root: true}))
}
