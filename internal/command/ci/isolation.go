package ci

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/ci/internal/isolated"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/review"
)

const (
	isolatedTimeLimit        = 2 * time.Minute
	isolatedMemoryLimitBytes = 2 << 30
)

// Observation is all that the plan of a pull request learns about the cluster and this machine. It holds no secret.
type Observation = workspace.Recording

// IsolatedJob is a pull request to plan without credentials.
type IsolatedJob struct {
	// Root is the directory with the unpacked files, and ConfigDir is the configuration's directory within it.
	Root, ConfigDir string
	Observation     Observation
	Request         Request
	Reviewed        review.Effects
	// MergeCountsAsApproval selects the instructions at the end of the plan.
	MergeCountsAsApproval bool
	// SkipsPins is set for an author without write access, who must not keep backups from being pruned.
	SkipsPins bool
}

// IsolatedResult is the result of validating and planning a pull request.
type IsolatedResult struct {
	// Plan is nil if none could be made. A failed Result may still come with a plan.
	Plan   *Plan
	Result Result
	// NeedsLivePlan holds a sentence for each thing that the plan needs, and that the observation lacks.
	NeedsLivePlan []string
	// RestoredBackups lists the IDs of the backups that must be kept until the plan expires.
	RestoredBackups []string
}

// Run plans in a confined child process. It returns an error if this machine can't confine one, or if ctx has ended. A
// child that exceeds a limit, crashes or gives no valid answer has a failed result.
func (j IsolatedJob) Run(ctx context.Context) (IsolatedResult, error) {
	input, err := json.Marshal(j)
	if err != nil {
		return IsolatedResult{}, err
	}
	output, err := isolated.Process{Root: j.Root, Dir: j.ConfigDir, Input: input,
		TimeLimit: isolatedTimeLimit, MemoryLimitBytes: isolatedMemoryLimitBytes}.Run(ctx)
	switch {
	case ctx.Err() != nil:
		return IsolatedResult{}, ctx.Err()
	case errors.Is(err, isolated.ErrChildFailed):
		return failedIsolatedResult(err), nil
	case err != nil:
		return IsolatedResult{}, newDiagnostic("This machine can't isolate the plan of a pull request",
			words.Sentence(err.Error())+" No pull request is planned without isolation.",
			"run requeen ci on Linux 5.13 or newer, with Landlock enabled. A container must allow its system calls")
	}
	result, err := decodeIsolatedResult(output, j.Observation.ObservedAt)
	if err != nil {
		return failedIsolatedResult(fmt.Errorf("the isolated process has given no valid answer: %w", err)), nil
	}
	return result, nil
}

func failedIsolatedResult(err error) IsolatedResult {
	return IsolatedResult{Result: Result{Output: "Error: " + words.Sentence(err.Error()) + "\n", Failed: true}}
}

// decodeIsolatedResult reads a child's answer, which the pull request may have shaped.
func decodeIsolatedResult(output []byte, observedAt time.Time) (r IsolatedResult, err error) {
	decoder := json.NewDecoder(bytes.NewReader(output))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&r); err != nil {
		return r, err
	}
	r.Result.Output, r.NeedsLivePlan = withoutCommands(r.Result.Output)+"\n", lists.Map(r.NeedsLivePlan, withoutCommands)
	if r.Plan == nil || len(r.NeedsLivePlan) > 0 {
		r.Plan, r.RestoredBackups, r.Result.Failed = nil, nil, true
		return r, nil
	}
	if r.Plan.Lifetime < 0 {
		return r, errors.New("its plan has a negative lifetime")
	}
	r.Plan.Markdown, r.Plan.PlannedAt = withoutCommands(r.Plan.Markdown)+"\n", observedAt
	return r, nil
}

// commandPattern matches the start of a command in a comment, such as GitLab's /merge, or in the log of a GitHub job.
var commandPattern = regexp.MustCompile(`(?m)^/|^[ \t]*::|##\[`)

// withoutCommands returns text without control characters, and with a zero-width space inside the prefix of each
// command that a forge or a runner would obey.
func withoutCommands(text string) string {
	return commandPattern.ReplaceAllStringFunc(normalizeCommentText(text), func(prefix string) string {
		last := len(prefix) - 1
		return prefix[:last] + "\u200b" + prefix[last:]
	})
}

// ServeIsolatedJobIfAsked returns at once, unless IsolatedJob.Run has started this process. Then it confines the process,
// calls plan in the configuration's directory, and exits.
func ServeIsolatedJobIfAsked(plan func(IsolatedJob) IsolatedResult) {
	isolated.ServeIfChild(func(input []byte) ([]byte, error) {
		var job IsolatedJob
		if err := json.Unmarshal(input, &job); err != nil {
			return nil, err
		}
		return json.Marshal(plan(job))
	})
}
