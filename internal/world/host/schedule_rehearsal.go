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

// Until a schedule has passed its rehearsal, its directory has a mark. The first line is one of state's
// Rehearsal constants. While that is RehearsalPending, the second line is the Rehearsal.
const markName = "rehearsal"

// RehearsalTime is how long a rehearsal tries repositories and nodes, all at the same time.
const RehearsalTime = 3 * time.Minute

// Rehearsal is what a schedule has to show on its host.
type Rehearsal struct {
	Probe        string   `json:"probe"`        // the word of the probes
	Repositories []string `json:"repositories"` // the labels of those that have one
	Nodes        []string `json:"nodes"`        // that it logs in to
}

// RehearsalResult is what a rehearsal has found.
type RehearsalResult struct {
	Findings  diag.Diagnostics `json:"findings"`
	Elsewhere bool             `json:"elsewhere"`          // a repository is another one on the host, and none has passed
	Unusable  map[string]int   `json:"unusable,omitempty"` // by the label of a repository that can't be used: its index in Findings
}

// Verdict returns the first line of the mark, or "" if the rehearsal has passed and has left out no node.
func (r RehearsalResult) Verdict(untried []string) string {
	switch {
	case r.Elsewhere:
		return state.RehearsalElsewhere
	case len(r.Findings) > 0:
		return state.RehearsalFailed
	case len(untried) > 0:
		return state.RehearsalPartial + " " + strings.Join(untried, " ")
	}
	return ""
}

// parseVerdict reads that line. A partial rehearsal counts as passed while its nodes are down.
func parseVerdict(line string) (verdict string, untried []string) {
	if nodes, isPartial := strings.CutPrefix(line, state.RehearsalPartial+" "); isPartial {
		return "", strings.Fields(nodes)
	}
	return line, nil
}

func (r *Rehearsal) mark() []byte {
	text, _ := json.Marshal(r) // of these types it never fails
	return fmt.Appendf(nil, "%s\n%s\n", state.RehearsalPending, text)
}

// ReadRehearsal reads the mark of the schedule on this machine whose files are in the directory given.
// The verdict is "" where there is no mark.
func ReadRehearsal(given string) (verdict string, r Rehearsal, err error) {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(given), markName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", r, nil
	}
	verdict, rest, _ := strings.Cut(string(text), "\n")
	if verdict == state.RehearsalPending {
		err = json.Unmarshal([]byte(rest), &r)
	}
	return verdict, r, err
}

// Rehearse runs the rehearsal that PutSchedule has left on the host.
func (h *Host) Rehearse(ctx context.Context, s Schedule) (r RehearsalResult, err error) {
	out, err := h.RunAsSchedule(ctx, ScheduleCommand{Cluster: s.Cluster, Backup: s.Backup,
		Args: []string{"backup", "run", s.Backup, "-rehearse"}, Timeout: RehearsalTime + 30*time.Second})
	if err == nil && json.Unmarshal([]byte(out.Stdout), &r) != nil {
		err = fmt.Errorf("requeen ended there with status %d: %s", out.Status, strings.Join(strings.Fields(out.Stderr), " "))
	}
	return r, err
}

// MarkSchedule notes the verdict of a rehearsal on the host. An empty one removes the mark.
func (h *Host) MarkSchedule(ctx context.Context, s Schedule, verdict string) error {
	args := []string{h.pool.stateDir(), s.name(), s.Cluster, strconv.FormatUint(s.Token, 10), s.MachineID, verdict}
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.ScheduleMark, Args: args, Root: true}))
}
