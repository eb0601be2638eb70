package ci

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/rules/review"
)

// manualRunDigest identifies the plan of a manual run, as HASH.TIME or HASH.TIME.TIME.BACKUP. Nothing is stored between
// the run that plans and the run that applies, so the digest carries the time of the plan and the choice of its backup.
type manualRunDigest struct {
	// requestAndEffectsHash covers the directory, the commit, the request, the effects and plannedAt.
	requestAndEffectsHash string
	// deletedBackupsHash is a hash of the backups that the plan deletes, or "". In the text, it follows hash after a dash.
	deletedBackupsHash string
	// downtimeHashes holds a hash for each interruption. In the text, each is appended after an underscore.
	downtimeHashes []string
	plannedAt      time.Time
	// backupChoice holds the choice of the backup. Only its fields Backup and BackupsAsOf are set.
	backupChoice review.Effects
}

// digestTimeRadix is the radix in which a digest writes Unix times.
const digestTimeRadix = 36

func (r *Runner) computeManualRunDigest(request Request, effects review.Effects, plannedAt time.Time) manualRunDigest {
	interruptions := effects.InterruptionDigests()
	effects.Interruptions = nil // A scheduled backup may make some of them unnecessary, so the hash omits them.
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %s %q %s %d",
		r.ConfigDir, r.branch.HeadCommit, []string(request), effects.Digest(), plannedAt.Unix()))
	backups := review.Effects{Backup: effects.Backup, BackupsAsOf: effects.BackupsAsOf}
	return manualRunDigest{
		requestAndEffectsHash: fmt.Sprintf("%x", sum[:16]), deletedBackupsHash: effects.DeletionsDigest(),
		downtimeHashes: interruptions, plannedAt: plannedAt, backupChoice: backups,
	}
}

// covers reports whether other has the same effects as d, and no additional interruptions.
func (d manualRunDigest) covers(other manualRunDigest) bool {
	isNew := func(interruption string) bool { return !slices.Contains(d.downtimeHashes, interruption) }
	return d.requestAndEffectsHash == other.requestAndEffectsHash && !slices.ContainsFunc(other.downtimeHashes, isNew)
}

func (d manualRunDigest) String() string {
	hashes := append([]string{strings.TrimSuffix(d.requestAndEffectsHash+"-"+d.deletedBackupsHash, "-")}, d.downtimeHashes...)
	text := strings.Join(hashes, "_") + "." + strconv.FormatInt(d.plannedAt.Unix(), digestTimeRadix)
	if d.backupChoice.Backup != "" {
		text += "." + strconv.FormatInt(d.backupChoice.BackupsAsOf.Unix(), digestTimeRadix) + "." + d.backupChoice.Backup
	}
	return text
}

// parseDigest parses a digest, and ignores the spaces, quotes and label that users copy with it. It returns the zero
// value for an empty text.
func parseDigest(text string) (manualRunDigest, error) {
	text = strings.Trim(strings.TrimPrefix(strings.TrimSpace(text), "digest:"), " \t\"'`")
	if text == "" {
		return manualRunDigest{}, nil
	}
	parseTime := func(field string) time.Time {
		// The comparison with d.String below detects an invalid number.
		seconds, _ := strconv.ParseInt(field, digestTimeRadix, 64)
		return time.Unix(seconds, 0).UTC()
	}
	var fields [4]string
	copy(fields[:], strings.SplitN(text, ".", len(fields)))
	hashes := strings.Split(fields[0], "_")
	d := manualRunDigest{downtimeHashes: hashes[1:], plannedAt: parseTime(fields[1])}
	d.requestAndEffectsHash, d.deletedBackupsHash, _ = strings.Cut(hashes[0], "-")
	if fields[3] != "" {
		d.backupChoice = review.Effects{BackupsAsOf: parseTime(fields[2]), Backup: fields[3]}
	}
	if d.requestAndEffectsHash == "" || d.String() != text {
		return manualRunDigest{}, newDiagnostic("This is not the digest of a manual run", nothingChangedMessage,
			"start a manual run without a digest, and copy the digest from the last line of its log")
	}
	return d, nil
}

// manualRunInstructions returns the text that says how to apply a plan in a manual run. It ends with the digest.
func (r *Runner) manualRunInstructions(request Request, p *Plan) string {
	if r.trustedTree != r.branch.HeadCommit {
		return "The default branch has later commits. To plan and apply the newest one, start a manual run."
	}
	text := "To apply this plan, start a manual run with:\n"
	if len(request) > 0 {
		text += "  request: " + request.String() + "\n"
	} else {
		text += "  an empty request\n"
	}
	return text + "  digest:  " + r.computeManualRunDigest(request, p.Effects, p.PlannedAt).String()
}

// planOrApplyManualRun runs a job that a user has started. Without a digest, it only plans. With a valid and unused digest, it
// applies the plan.
func (r *Runner) planOrApplyManualRun(ctx context.Context) error {
	request, err := parseRequest(r.ManualRunRequestText)
	if err != nil {
		return err
	}
	given, err := parseDigest(r.ManualRunDigestText)
	if err != nil {
		return err
	}
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil {
		return err
	}
	p, result := r.Cluster.Plan(ctx, request, given.backupChoice)
	if p == nil {
		return ErrJobFailedAndLogged
	}
	if branch, err := r.Forge.DefaultBranch(ctx); err != nil || branch.HeadCommit != r.branch.HeadCommit {
		return cmp.Or(err, newDiagnostic("A later commit has superseded this run", nothingChangedMessage,
			"start a new manual run"))
	}
	if given.requestAndEffectsHash == "" {
		r.logf("\n%s %s", nothingChangedMessage, r.manualRunInstructions(request, p))
		return result.Err()
	}
	notes, err := r.Forge.CommitNotes(ctx, r.branch.HeadCommit)
	if err != nil {
		return err
	}
	var reason string
	note := "A manual run of requeen has used the digest " + given.requestAndEffectsHash
	switch {
	case slices.Contains(notes, note):
		reason = "An earlier run has already used this digest."
	case !given.covers(r.computeManualRunDigest(request, p.Effects, given.plannedAt)):
		reason = "The digest is for another commit, another request, or other effects than this plan has."
	case p.Lifetime > 0 && r.Now().After(given.plannedAt.Add(p.Lifetime)):
		reason = "The plan of this digest has expired."
	}
	if reason != "" {
		r.logf("\n%s %s\n%s", reason, nothingChangedMessage, r.manualRunInstructions(request, p))
		return ErrJobFailedAndLogged
	}
	waiting, err := r.findUnappliedMergesWithRequest(ctx, request)
	if err != nil {
		return err
	}
	if err := r.Forge.AddCommitNote(ctx, r.branch.HeadCommit, note); err != nil {
		return err
	}
	reviewed := p.Effects
	if given.deletedBackupsHash != reviewed.DeletionsDigest() {
		reviewed.Deletions = nil
	}
	for _, merge := range waiting {
		merge.comment.OmitsConfiguration = p.OmitsConfiguration
	}
	return r.applyManually(ctx, waiting, reviewed)
}

// mergeAwaitingManualRun is a merged pull request whose comment will get the result of a manual run.
type mergeAwaitingManualRun struct {
	comment *comment
	// runOnlyContinuesRequest is set if the run has only the continuation of the pull request's request.
	runOnlyContinuesRequest bool
	hasRequest              bool
}

// applyManually applies the plan, and writes the result to the comments of the waiting merges. It first marks their
// requests as started, so that no later pass repeats a request if this job is killed.
func (r *Runner) applyManually(ctx context.Context, waiting []mergeAwaitingManualRun, reviewed review.Effects) error {
	for _, merge := range waiting {
		if mayBeRepeated := merge.hasRequest && !merge.runOnlyContinuesRequest; !mayBeRepeated {
			continue
		}
		if err := r.writeComment(ctx, merge.comment, statusApplying, applyingMessage); err != nil {
			return err
		}
	}
	result := r.Cluster.Apply(ctx, reviewed)
	log := collapsedCodeBlock("Log", result.Output)
	if result.Failed {
		log = failedOutputMarkdown(result.Output)
	}
	var unreported error
	for _, merge := range waiting {
		outcome, message := statusApplied, "A manual run has applied commit "+r.branch.HeadCommit+"."
		if result.Failed {
			outcome, message = statusApplyFailed, "A manual run of commit "+r.branch.HeadCommit+" has failed."
		} else if merge.runOnlyContinuesRequest {
			outcome = statusNotRepeated
			message += " That run has not repeated the request. " +
				"The earlier job may have ended before it changed anything, so check the applications and their data."
			r.logf("Pull request %d: %s", merge.comment.pullNumber, message)
		}
		unreported = cmp.Or(unreported, r.writeMergeResultToComment(ctx, merge.comment, outcome, message+log))
	}
	return cmp.Or(unreported, result.Err())
}

// findUnappliedMergesWithRequest returns the unapplied merges that have the same request, or whose started request is
// continued by it.
func (r *Runner) findUnappliedMergesWithRequest(ctx context.Context, request Request) ([]mergeAwaitingManualRun, error) {
	var waiting []mergeAwaitingManualRun
	for _, pull := range r.merges {
		c, err := r.findLatestJobComment(ctx, pull.Number)
		if err != nil {
			return nil, err
		}
		isUnrelated := c.id == 0 && len(request) == 0
		if isUnrelated || c.statusIgnoringSignature() == statusApplied {
			continue
		}
		files, err := r.findAddedOrEditedRequestFiles(ctx, r.trustedRoot, pull.Number)
		if err != nil {
			return nil, err
		}
		own, err := r.readSingleRequestFile(r.trustedRoot, files)
		isWithdrawn := len(own) == 0 && len(c.Request) > 0
		if err != nil || isWithdrawn {
			continue
		}
		isSame := own.isEquivalent(request)
		isUnfinished := c.statusIgnoringSignature().hasApplyStarted() && c.statusIgnoringSignature() != statusNotRepeated
		isContinuation := isUnfinished && own.requestAfterInterruption().isEquivalent(request)
		if isSame || isContinuation {
			waiting = append(waiting, mergeAwaitingManualRun{
				comment: c, runOnlyContinuesRequest: !isSame, hasRequest: len(own) > 0,
			})
		}
	}
	return waiting, nil
}
