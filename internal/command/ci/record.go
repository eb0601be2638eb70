package ci

import (
	"bytes"
	"compress/flate"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/rules/review"
)

// pullRequestStatus is the stage that a pull request has reached. Its values are stored in comments.
type pullRequestStatus string

const (
	statusPlanned       pullRequestStatus = "planned"
	statusPlanFailed    pullRequestStatus = "plan-failed"
	statusNeedsLivePlan pullRequestStatus = "needs-live-plan"
	statusApplying      pullRequestStatus = "applying"
	statusApplied       pullRequestStatus = "applied"
	statusRefused       pullRequestStatus = "refused"
	statusApplyFailed   pullRequestStatus = "apply-failed"
	// statusNotRepeated means that a manual run has finished an interrupted request without repeating its restore.
	statusNotRepeated pullRequestStatus = "not-repeated"
)

// hasApplyStarted reports whether a job has started to apply the merge, so that the swarm may have changed.
func (s pullRequestStatus) hasApplyStarted() bool {
	return s.hasApplyStartedOrBeenRefused() && s != statusRefused
}

// hasMergeResult reports whether a job has reported the result of the merge.
func (s pullRequestStatus) hasMergeResult() bool {
	return slices.Contains([]pullRequestStatus{statusApplied, statusRefused, statusApplyFailed, statusNotRepeated}, s)
}

// hasApplyStartedOrBeenRefused reports whether a job has started to apply the merge, or has refused to.
func (s pullRequestStatus) hasApplyStartedOrBeenRefused() bool {
	return s == statusApplying || s.hasMergeResult()
}

// hasSucceeded reports whether the last apply has ended without an error.
func (s pullRequestStatus) hasSucceeded() bool { return s == statusApplied || s == statusNotRepeated }

// record is the hidden, signed part of a comment. Later releases must be able to read it.
type record struct {
	Status  pullRequestStatus `json:"status"`
	Commit  string            `json:"commit"`
	Request Request           `json:"request,omitempty"`
	Effects review.Effects    `json:"effects"`
	// EffectsDigest replaces effects that are too large for a comment. Effects then names only the backup.
	EffectsDigest string    `json:"effects_digest,omitempty"`
	ExpiresAt     time.Time `json:"expires_at,omitzero"`
	// ShownAt is the time since which the comment has shown these effects, by the forge's clock.
	ShownAt time.Time `json:"shown_at,omitzero"`
	// WrittenAt is the time at which a job last wrote the comment, by the forge's clock.
	WrittenAt time.Time `json:"written_at"`
	// PlanBytes is the length of the plan at the end of the comment.
	PlanBytes int `json:"plan_bytes"`
	// OmitsConfiguration is Plan.OmitsConfiguration of the plan that a job has started to apply.
	OmitsConfiguration bool `json:"omits_configuration,omitempty"`
	// FoundOnlyDrift is set if the merge's job found effects that belong neither to this merge nor to an earlier one.
	FoundOnlyDrift bool `json:"found_only_drift,omitempty"`
	// PlannedMerge names the two commits of the last test merge that a pass has tried to plan, as BASE+HEAD.
	PlannedMerge string `json:"planned_merge,omitempty"`
	// LastCommandID is the ID of the newest comment with a command that a pass has followed.
	LastCommandID int64 `json:"last_command_id,omitempty"`
	// HasOnlyVoidApprovals is set if the pull request had approvals, of which none counted.
	HasOnlyVoidApprovals bool `json:"has_only_void_approvals,omitempty"`
}

func (r record) hasEffects() bool { return !r.Effects.HasOnlyRoutineBackups() || r.EffectsDigest != "" }

// listsAllChangesOf reports whether the effects name every change that a commit needs. A goal that the plan could not
// reach may need further changes.
func (r record) listsAllChangesOf(commit string) bool {
	return r.Commit == commit && r.EffectsDigest == "" && len(r.Effects.Unmet) == 0
}

const (
	maxRecordBytes        = 24000
	maxDecodedRecordBytes = 16 << 20
)

// unapprovedEffects returns a sentence for each effect of a new plan that an approval of the record does not cover.
func (r record) unapprovedEffects(now review.Effects) []string {
	switch r.EffectsDigest {
	case "":
		return review.DescribeUnapprovedEffects(r.Effects, now)
	case now.Digest():
		return nil
	}
	return []string{"The plan is too large to list the differences."}
}

// encodeWithinSizeLimit returns the record as compressed JSON in base64. If that exceeds maxRecordBytes, a digest replaces the
// effects.
func (r record) encodeWithinSizeLimit() string {
	var packed bytes.Buffer
	compressor, _ := flate.NewWriter(&packed, flate.BestCompression) // Only an invalid level fails.
	_ = json.NewEncoder(compressor).Encode(r)
	_ = compressor.Close()
	text := base64.StdEncoding.EncodeToString(packed.Bytes())
	if len(text) > maxRecordBytes && r.EffectsDigest == "" {
		r.EffectsDigest = r.Effects.Digest()
		r.Effects = review.Effects{Backup: r.Effects.Backup, BackupsAsOf: r.Effects.BackupsAsOf}
		return r.encodeWithinSizeLimit()
	}
	return text
}

func decodeRecord(text string) (r record, err error) {
	packed, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), maxDecodedRecordBytes)).Decode(&r)
	}
	return r, err
}

// commentSignature returns the HMAC of a record and the visible text. It is valid for only one comment of one pull request.
func (r *Runner) commentSignature(number, commentID int64, encodedRecord, text string) string {
	mac := hmac.New(sha256.New, []byte(r.CommentSigningKey))
	_, _ = fmt.Fprintf(mac, "requeen ci comment 1 %q %q %d %d %s\n%s",
		r.Job.RepositoryPathOrID, r.ConfigDir, number, commentID, encodedRecord, text)
	return fmt.Sprintf("%x", mac.Sum(nil))
}
